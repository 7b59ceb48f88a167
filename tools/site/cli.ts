// `npm run site -- [--serve] [--port N]`: builds the manual's site into .out/site, and checks its links.

import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { parseArgs } from "node:util";
import serveStatic from "serve-static";
import { build } from "./build.ts";
import { faultsOf } from "./check.ts";

const folder = ".out/site";

async function serve(port: number): Promise<void> {
  const files = serveStatic(folder);
  const server = createServer((request, response) =>
    files(request, response, () => response.writeHead(404).end("No such page\n")),
  );
  await once(server.listen(port, "127.0.0.1"), "listening");
  const address = server.address() as AddressInfo;
  console.log(`The site is at http://127.0.0.1:${address.port}/. Ctrl-C stops the server.`);
}

async function main(): Promise<void> {
  const { values } = parseArgs({
    options: { serve: { type: "boolean" }, port: { type: "string", default: "8000" } },
  });
  if (!/^\d+$/.test(values.port) || Number(values.port) > 65535) {
    throw new Error(`--port is ${values.port}: give a number up to 65535`);
  }
  await build(folder);
  for (const fault of faultsOf(folder)) {
    console.error(fault);
    process.exitCode = 1;
  }
  if (values.serve) await serve(Number(values.port));
  else console.log(`The site is in ${folder}. To view it: npm run site -- --serve`);
}

try {
  await main();
} catch (error) {
  console.error(`site: ${(error as Error).message}\nusage: npm run site -- [--serve] [--port N]`);
  process.exitCode = 1;
}
