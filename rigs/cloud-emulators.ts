// Emulators of Google Cloud Storage and Azure Blob Storage on loopback, each with the bucket "backups".

import { spawn } from "node:child_process";
import { generateKeyPairSync } from "node:crypto";
import { once } from "node:events";
import { mkdtempDisposableSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ContainerClient, StorageSharedKeyCredential } from "@azure/storage-blob";
import { freePorts } from "./free-ports.ts";
import { toolFolder } from "./members/member.ts";
import { until } from "./until.ts";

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

/** fake-gcs-server checks no token. A fake gives one to whoever asks, also as a metadata server. */
export async function startGcs(): Promise<Emulator> {
  const stack = new AsyncDisposableStack();
  const [port] = await freePorts(1);
  const endpoint = `http://127.0.0.1:${port}`;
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
  await until("fake-gcs-server to listen", () => fetch(`${endpoint}/storage/v1/b`, bucket));
  return {
    endpoint,
    flags: { "gcs-bucket": "backups", "gcs-endpoint": endpoint },
    env: { GOOGLE_CREDENTIALS: JSON.stringify(key), GCE_METADATA_HOST: tokenHost },
    [Symbol.asyncDispose]: () => stack.disposeAsync(),
  };
}

export async function startAzurite(): Promise<Emulator> {
  const stack = new AsyncDisposableStack();
  const [port] = await freePorts(1);
  const [account, key] = ["quointest", btoa("not-a-secret")];
  const endpoint = `http://127.0.0.1:${port}/${account}`;
  const command = (tools: string, data: string): string[] => [
    ...[process.execPath, join(tools, "node_modules/.bin/azurite-blob"), `--location=${data}`],
    ...["--blobHost=127.0.0.1", `--blobPort=${port}`, "--disableTelemetry", "--silent"],
    "--skipApiVersionCheck",
  ];
  run(stack, "azurite", command, { AZURITE_ACCOUNTS: `${account}:${key}` });
  const credential = new StorageSharedKeyCredential(account, key);
  const container = new ContainerClient(`${endpoint}/backups`, credential, {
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
