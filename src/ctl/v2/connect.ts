/** Makes a v2 client from the global flags and the ETCDCTL_* variables. */

import { CommandError } from "../../cli/index.ts";
import { ClusterError, ConnectionError, V2Client, V2ClientError } from "../../client/v2/index.ts";
import { goQuote } from "../../lib/text/go-quote.ts";
import { askSecret } from "../stdin.ts";
import { readTlsFiles } from "../tls-flags.ts";
import { errorWithCode, failure, flag, type V2Invocation, v2ExitCode } from "./command.ts";

const defaultEndpoints = "http://127.0.0.1:2379,http://127.0.0.1:4001";

export const connectionFlags = [
  flag("string", "endpoints", `members to talk to (default: ${defaultEndpoints})`),
  flag("string", "endpoint", "older name of --endpoints"),
  flag("string", "peers C", "older name of --endpoints"),
  flag("bool", "no-sync", "use the given endpoints, not the URLs that the members advertise"),
  flag("string", "discovery-srv D", "domain whose SRV records name the members"),
  flag("bool", "insecure-discovery", "take members without TLS from SRV records"),
  flag("string", "cert-file", "client certificate file"),
  flag("string", "key-file", "client key file"),
  flag("string", "ca-file", "file with the CA that servers must be signed by"),
  flag("string", "username u", "name[:password]; asks for a missing password"),
  flag("duration", "timeout", "how long one member may take to answer", "2s"),
  flag("duration", "total-timeout", "how long a request may take, except a watch", "5s"),
  flag("bool", "debug", "print each request as a curl command"),
];

/** A client on the given endpoints. Throws CommandError or V2ClientError. */
export async function openClient(invocation: V2Invocation): Promise<V2Client> {
  const { globals, env, out } = invocation;
  const setting = (name: string): string =>
    globals.string(name) || env[`ETCDCTL_${name.toUpperCase().replaceAll("-", "_")}`] || "";
  const given = setting("endpoints") || setting("endpoint") || setting("peers") || defaultEndpoints;
  const domain = setting("discovery-srv");
  const allowsHttp = globals.bool("insecure-discovery") || !!env["ETCDCTL_INSECURE_DISCOVERY"];
  const suffix = env["ETCDCTL_DISCOVERY_SRV_NAME"] ?? "";
  const discovered =
    domain === ""
      ? []
      : await (await import("../discovery.ts")).lookUpEndpoints(
          { domain, suffix, allowsHttp },
          out,
        );
  const files = tlsFiles(setting("cert-file"), setting("key-file"), setting("ca-file"));
  const user = setting("username");
  const lacksPassword = user !== "" && !user.includes(":");
  const printCurl = (method: string, url: string, body?: string): void => {
    const shown = body?.replace(/"password":"(\\.|[^"\\])*"/, '"password":"..."');
    const data = shown === undefined ? "" : ` -d ${goQuote(shown)}`;
    out.error(`cURL Command: curl -X ${method} ${url}${data}\n`);
  };
  return new V2Client({
    endpoints: discovered.length > 0 ? discovered : given.split(",").map((url) => url.trim()),
    // DNS is not authenticated, so a discovered server must prove that it belongs to the domain.
    tls: domain === "" || allowsHttp ? files : { ...files, serverName: domain },
    login: lacksPassword ? `${user}:${askSecret("Password: ", out)}` : user || undefined,
    headerTimeoutMs: globals.duration("timeout"),
    totalTimeoutMs: globals.duration("total-timeout"),
    onRequest: globals.bool("debug") ? printCurl : undefined,
  });
}

function tlsFiles(cert: string, key: string, ca: string) {
  try {
    return readTlsFiles(cert, key, ca);
  } catch (error) {
    throw error instanceof CommandError ? failure(error.message) : error;
  }
}

/** A client on the URLs that the members advertise, or with --no-sync on the given endpoints. */
export async function connect(invocation: V2Invocation): Promise<V2Client> {
  const { globals, out } = invocation;
  const debug = (line: string): void => {
    if (globals.bool("debug")) out.error(`${line}\n`);
  };
  const client = await openClient(invocation);
  if (!globals.bool("no-sync")) {
    debug(`start to sync cluster using endpoints(${client.endpoints.join(",")})`);
    await sync(client);
    debug(`got endpoints(${client.endpoints.join(",")}) after sync`);
  }
  debug(`Cluster-Endpoints: ${client.endpoints.join(", ")}`);
  return client;
}

/** Fails only if no endpoint can be dialed. The command's own request reports any other problem. */
async function sync(client: V2Client): Promise<void> {
  try {
    client.setEndpoints((await client.members()).flatMap((member) => member.clientURLs));
  } catch (error) {
    if (!(error instanceof V2ClientError)) throw error;
    const isDial = (it: Error) => it instanceof ConnectionError && it.stage === "dial";
    if (error instanceof ClusterError && error.errors.every(isDial)) {
      throw withExitCode(error, v2ExitCode.badConnection);
    }
  }
}

/** Turns a client's error into a CommandError. Other errors pass through. */
export function withExitCode(error: unknown, code: number): unknown {
  if (!(error instanceof V2ClientError)) return error;
  const detail = error instanceof ClusterError ? `\n${error.detail}` : "";
  return errorWithCode(code, error.message + detail);
}
