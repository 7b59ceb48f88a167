// Opens a client from the global flags, and converts its errors to command errors.

import { badArgs, CommandError, exitCode, type Flags, type Invocation } from "../cli/index.ts";
import {
  Client,
  type ClientOptions,
  connectionProblem,
  type FindProxy,
  parseEndpoint,
  proxyFromEnvironment,
  RpcError,
} from "../client/index.ts";
import { messageOf } from "../lib/caught.ts";
import { goQuote } from "../lib/text/go-quote.ts";
import { askSecret } from "./stdin.ts";
import { tlsOf } from "./tls-flags.ts";

/** Returns the --endpoints. Throws CommandError if the list is empty. */
export function endpointsOf(flags: Flags): string[] {
  const endpoints = flags
    .strings("endpoints")
    .map((endpoint) => endpoint.trim())
    .filter((endpoint) => endpoint !== "");
  if (endpoints.length === 0) {
    throw new CommandError(exitCode.error, "etcdclient: no available endpoints");
  }
  return endpoints;
}

/**
 * A host name, an IPv4 address or a bracketed IPv6 address, with an optional port. Also matches a
 * bare IPv6 address. `%` starts a zone.
 */
const address =
  /^(\[[0-9a-f:.]+(%[^\s[\]]+)?\]|[^\s[\]:/'"`]+)(:\d+)?$|^[0-9a-f.]*:[0-9a-f:.]*:[0-9a-f:.]*(%[^\s:]+)?$/i;

/** Rejects a malformed endpoint at once. etcd's etcdctl tries it until the deadline. */
function checkEndpoint(endpoint: string): void {
  const { target } = parseEndpoint(endpoint);
  if (target.startsWith("unix:") || address.test(target)) return;
  throw badArgs(
    `invalid endpoint ${goQuote(endpoint)}: expected host:port, http://host:port, https://host:port or unix:path`,
  );
}

/** Which flags hold the credentials: `--user`, or make-mirror's `--dest-user`. */
type FlagPrefix = "" | "dest-";

/** Opens a client with the credentials in the flags. `endpoints` overrides --endpoints. */
export function openClient(
  invocation: Invocation,
  endpoints?: readonly string[],
  prefix: FlagPrefix = "",
): Client {
  const { flags } = invocation;
  const tls = tlsOf(flags, prefix);
  const token = prefix === "" ? flags.string("auth-jwt-token") : "";
  const user = token === "" ? userOf(invocation, prefix) : undefined;
  const asked = endpoints ?? endpointsOf(flags);
  for (const endpoint of asked) checkEndpoint(endpoint);
  const proxy = proxyOf(invocation.env);
  const options: ClientOptions = {
    endpoints: asked,
    // Spread calls over the members, as etcd's client does.
    preferred: Math.floor(Math.random() * asked.length),
    dialTimeoutMs: flags.duration("dial-timeout"),
    requestTimeoutMs: flags.duration("command-timeout"),
    keepaliveTimeMs: flags.duration("keepalive-time"),
    keepaliveTimeoutMs: flags.duration("keepalive-timeout"),
    ...(tls === undefined ? {} : { tls }),
    ...(proxy === undefined ? {} : { proxy }),
    ...(token !== "" ? { token } : user === undefined ? {} : { user }),
  };
  return new Client(options);
}

function proxyOf(env: NodeJS.ProcessEnv): FindProxy | undefined {
  try {
    return proxyFromEnvironment(env);
  } catch (error) {
    throw badArgs(messageOf(error));
  }
}

/** Runs `body` with a client and closes it; a refused request becomes `Error: <etcd's text>`. */
export async function withClient<T>(
  invocation: Invocation,
  body: (client: Client) => Promise<T>,
  code: number = exitCode.error,
): Promise<T> {
  using client = openClient(invocation);
  try {
    return await body(client);
  } catch (error) {
    throw asCommandError(error, code);
  }
}

/** Converts RpcError to CommandError. Other errors are returned unchanged. */
export function asCommandError(error: unknown, code: number = exitCode.error): unknown {
  if (!(error instanceof RpcError)) return error;
  // etcd's client logs in while it connects, so a failed login counts as a bad connection.
  const isLogin = error.etcd === "AuthFailed";
  return new CommandError(isLogin ? exitCode.badConnection : code, refusal(error));
}

/**
 * Formats an error as Go's client does: etcd's errors as their text, others with their gRPC code.
 * After a timeout it appends the connection problem, which etcd's etcdctl logs separately.
 */
export function refusal(error: RpcError): string {
  const { etcd, code, message, cause } = error;
  if (code === "DeadlineExceeded") {
    const problem = connectionProblem(error);
    return problem === undefined ? message : `${message} (${problem})`;
  }
  return etcd !== undefined || cause === undefined
    ? message
    : `rpc error: code = ${code} desc = ${message}`;
}

function userOf(
  { flags, out }: Invocation,
  prefix: FlagPrefix,
): { name: string; password: string } | undefined {
  const user = flags.string(`${prefix}user`);
  if (user === "") return undefined;
  const password = flags.string(`${prefix}password`);
  if (password !== "") return { name: user, password };
  const colon = user.indexOf(":");
  const prompt = prefix === "" ? "Password: " : "Destination Password: ";
  if (colon < 0) return { name: user, password: askSecret(prompt, out) };
  return { name: user.slice(0, colon), password: user.slice(colon + 1) };
}
