// Emulators of Google Cloud Storage and Azure Blob Storage on loopback, each with the bucket "backups".

import { spawn } from "node:child_process";
import { generateKeyPairSync } from "node:crypto";
import { once } from "node:events";
import { mkdtempDisposableSync } from "node:fs";
import { createServer } from "node:http";
import { type AddressInfo, connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pipeline } from "node:stream";
import { createServer as createTlsServer, type SecureContextOptions } from "node:tls";
import { ContainerClient, StorageSharedKeyCredential } from "@azure/storage-blob";
import { toolFolder } from "../members/member.ts";
import { freePorts } from "../network/free-ports.ts";
import { until } from "../until.ts";

export interface Emulator extends AsyncDisposable {
  readonly endpoint: string;
  /** The Job's storage flags, by name, and its fake credentials. */
  readonly flags: Readonly<Record<string, string>>;
  readonly env: Readonly<Record<string, string>>;
}

function run(
  stack: AsyncDisposableStack,
  tool: string,
  command: (tools: string, data: string) => string[],
  env = {},
): void {
  const tools = toolFolder(tool);
  if (tools === undefined) throw new Error(`not built: bash e2e/tools/build.sh ${tool}`);
  const data = stack.use(mkdtempDisposableSync(join(tmpdir(), `quoin-${tool}-`))).path;
  // The server must not outlive a killed test.
  const child = spawn("setpriv", ["--pdeathsig", "KILL", ...command(tools, data)], {
    env,
    stdio: "ignore",
  });
  const ended = once(child, "exit");
  stack.defer(async () => {
    child.kill("SIGKILL");
    await ended;
  });
}

/** A free port for an emulator, and its origin for clients. With `tls`, that is a front which ends TLS. */
async function address(stack: AsyncDisposableStack, tls: SecureContextOptions | undefined) {
  const [port] = (await freePorts(1)) as [number];
  const plain = `http://127.0.0.1:${port}`;
  if (tls === undefined) return { port, plain, origin: plain };
  const front = createTlsServer(tls, (socket) =>
    pipeline(socket, connect(port, "127.0.0.1"), socket, () => {}),
  );
  await once(front.listen(0, "127.0.0.1"), "listening");
  stack.defer(() => void front.close());
  return { port, plain, origin: `https://127.0.0.1:${(front.address() as AddressInfo).port}` };
}

/** fake-gcs-server checks no token. A fake gives one to whoever asks, also as a metadata server. */
export async function startGcs(tls?: SecureContextOptions): Promise<Emulator> {
  const stack = new AsyncDisposableStack();
  const { port, plain, origin: endpoint } = await address(stack, tls);
  run(stack, "fake-gcs-server", (tools, data) => [
    ...[join(tools, "fake-gcs-server"), "-scheme=http", "-host=127.0.0.1", `-port=${port}`],
    ...[`-external-url=${endpoint}`, `-filesystem-root=${data}`],
  ]);
  const tokens = createServer((_, response) => {
    response.setHeader("content-type", "application/json");
    response.end(JSON.stringify({ access_token: "fake", expires_in: 3600 }));
  });
  await once(stack.use(tokens).listen(0, "127.0.0.1"), "listening");
  const tokenHost = `127.0.0.1:${(tokens.address() as AddressInfo).port}`;
  const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
  const key = {
    type: "service_account",
    client_email: "test@example.invalid",
    private_key: privateKey.export({ type: "pkcs8", format: "pem" }),
    token_uri: `http://${tokenHost}/token`,
  };
  const bucket = { method: "POST", body: '{"name":"backups"}' };
  await until("fake-gcs-server to listen", () => fetch(`${plain}/storage/v1/b`, bucket));
  return {
    endpoint,
    flags: { "gcs-bucket": "backups", "gcs-endpoint": endpoint },
    env: { GOOGLE_CREDENTIALS: JSON.stringify(key), GCE_METADATA_HOST: tokenHost },
    [Symbol.asyncDispose]: () => stack.disposeAsync(),
  };
}

export async function startAzurite(tls?: SecureContextOptions): Promise<Emulator> {
  const stack = new AsyncDisposableStack();
  const { port, plain, origin } = await address(stack, tls);
  const account = "quointest";
  const key = btoa("not-a-secret");
  const endpoint = `${origin}/${account}`;
  const command = (tools: string, data: string): string[] => [
    ...[process.execPath, join(tools, "node_modules/.bin/azurite-blob"), `--location=${data}`],
    ...["--blobHost=127.0.0.1", `--blobPort=${port}`, "--disableTelemetry", "--silent"],
    "--skipApiVersionCheck",
  ];
  run(stack, "azurite", command, { AZURITE_ACCOUNTS: `${account}:${key}` });
  const credential = new StorageSharedKeyCredential(account, key);
  const container = new ContainerClient(`${plain}/${account}/backups`, credential, {
    retryOptions: { maxTries: 1 },
  });
  await until("Azurite to listen", () => container.createIfNotExists(), 120);
  return {
    endpoint,
    flags: {
      "azure-storage-account": account,
      "azure-container": "backups",
      "azure-endpoint": endpoint,
    },
    env: { AZURE_STORAGE_KEY: key },
    [Symbol.asyncDispose]: () => stack.disposeAsync(),
  };
}
