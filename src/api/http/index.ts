/** HTTP requests and responses, independent of the HTTP version. */

export { basicLogin } from "./basic-auth.ts";
export { type DirectRoute, serveDirectly } from "./direct.ts";
export { answerPages } from "./http2.ts";
export { OpenRequests } from "./open-requests.ts";
export { peerOf } from "./peer.ts";
export type {
  HeaderValues,
  HttpAnswer,
  HttpHead,
  HttpListener,
  HttpRequest,
  HttpResponse,
  WholeRequest,
} from "./types.ts";
