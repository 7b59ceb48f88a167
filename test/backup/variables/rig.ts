// A server that records what a storage sends. It is also the proxy, so no name is ever resolved.

import { once } from "node:events";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo, Server } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after } from "node:test";
import {
  type DestinationOptions,
  openDestination,
} from "../../../src/backup/storage/destination.ts";
import type { Variables } from "../../../src/backup/storage/kind.ts";

export interface Sent {
  /** Without the object's key. A request for https has only the host and the port. */
  readonly url: string;
  readonly key?: string | undefined;
  readonly region?: string | undefined;
  readonly token?: string | undefined;
}

/** The requests since the last call of `request`. */
export const sent: Sent[] = [];

const assumedRole =
  "<AssumeRoleResponse><AssumeRoleResult><Credentials><AccessKeyId>role</AccessKeyId>" +
  "<SecretAccessKey>x</SecretAccessKey><SessionToken>of-role</SessionToken>" +
  "<Expiration>2999-01-01T00:00:00Z</Expiration></Credentials></AssumeRoleResult></AssumeRoleResponse>";

export const record: RequestListener = ({ url = "", method, headers }, response) => {
  const [, key, region] =
    /Credential=([^/]*)\/\d+\/([^/]*)/.exec(headers.authorization ?? "") ?? [];
  const token = headers["x-amz-security-token"] as string | undefined;
  sent.push({ url: url.replace(/\/(k(\?.*)?)?$/, ""), key, region, token });
  if (method === "POST") response.end(assumedRole);
  else response.writeHead(404).end("<Error><Code>NoSuchKey</Code></Error>");
};

export async function listen(server: Server): Promise<string> {
  await once(server.listen(0, "127.0.0.1").unref(), "listening");
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const proxy = await listen(
  createServer(record).on("connect", ({ url = "" }, socket) => {
    sent.push({ url });
    socket.end("HTTP/1.1 403 Forbidden\r\n\r\n");
  }),
);

const folder = mkdtempDisposableSync(join(tmpdir(), "quoin-aws-"));
after(() => folder.remove());
let files = 0;

/** Each has a new path, because the SDK reads a file once. */
export function fileWith(text: string): string {
  const path = join(folder.path, String(files++));
  writeFileSync(path, text);
  return path;
}

export const keysOf = (name: string, prefix = ""): Variables => ({
  [`${prefix}AWS_ACCESS_KEY_ID`]: name,
  [`${prefix}AWS_SECRET_ACCESS_KEY`]: "fake",
});
const section = (name: string): string =>
  `[${name}]\naws_access_key_id = ${name}\naws_secret_access_key = fake\n`;

/** Makes these the process's variables, as in a command. The profiles `default` and `p` have keys of their names. */
export function environment(variables: Variables, config = "", credentials = ""): Variables {
  for (const name in process.env)
    if (/^(AWS_|FROM_|TO_|KUBERNETES_)|_proxy$/i.test(name)) delete process.env[name];
  return Object.assign(process.env, {
    AWS_EC2_METADATA_DISABLED: "true",
    AWS_CONFIG_FILE: fileWith(config),
    AWS_SHARED_CREDENTIALS_FILE: fileWith(section("p") + section("default") + credentials),
    HTTP_PROXY: proxy,
    HTTPS_PROXY: proxy,
    NO_PROXY: "127.0.0.1",
    ...variables,
  });
}

/** Reads an object. Resolves to the last request, which is the one for that object. */
export async function request(options: DestinationOptions, env: Variables): Promise<Sent> {
  sent.length = 0;
  const destination = await openDestination(options, undefined, env);
  try {
    await destination.readSmall("k", 1);
  } catch (error) {
    if (!sent.at(-1)?.url.endsWith(":443")) throw error;
  } finally {
    destination.close();
  }
  return sent.at(-1) as Sent;
}
