// The requests of Google Cloud Storage that a backup Job sends, served from files. fake-gcs-server
// copies the whole upload for each part, which takes too long for gigabytes.

import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { createReadStream, createWriteStream, mkdtempDisposableSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import type { Emulator } from "../rigs/storage/cloud-emulators.ts";

export async function startGcsSink(): Promise<Emulator> {
  const stack = new AsyncDisposableStack();
  const folder = stack.use(mkdtempDisposableSync(join(tmpdir(), "quoin-gcs-sink-"))).path;
  const objects = new Map<string, { name: string; size: number; generation: string }>();
  const server = createServer(async (request, response) => {
    const { pathname, searchParams: query } = new URL(request.url ?? "", "http://sink");
    const json = (body: object) =>
      response.writeHead(200, { "content-type": "application/json" }).end(JSON.stringify(body));
    if (pathname.endsWith("/token")) return json({ access_token: "fake", expires_in: 3600 });
    if (request.method === "POST") {
      return response.writeHead(200, { location: `${request.url}&id=${randomUUID()}` }).end();
    }
    if (request.method === "PUT") {
      const name = query.get("name") ?? "";
      const generation = query.get("id") ?? "";
      await pipeline(request, createWriteStream(join(folder, generation), { flags: "a" }));
      const [, last, size] = /(\d+)\/(\d*)/.exec(request.headers["content-range"] ?? "") ?? [];
      if (!size) return response.writeHead(308, { range: `bytes=0-${last}` }).end();
      objects.set(name, { name, size: Number(size), generation });
      return json({});
    }
    const prefix = query.get("prefix");
    if (prefix !== null) {
      const items = [...objects.values()].filter(({ name }) => name.startsWith(prefix));
      return json({ kind: "storage#objects", items });
    }
    const found = objects.get(decodeURIComponent(pathname.split("/").at(-1) ?? ""));
    if (found === undefined) return response.writeHead(404).end();
    if (request.method === "DELETE") objects.delete(found.name);
    if (query.get("alt") !== "media") return json(found);
    response.writeHead(200, { "content-length": found.size });
    return pipeline(createReadStream(join(folder, found.generation)), response);
  });
  await once(stack.use(server).listen(0, "127.0.0.1"), "listening");
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const endpoint = `http://${host}`;
  return {
    endpoint,
    flags: { "gcs-bucket": "backups", "gcs-endpoint": endpoint, "gcs-gke-environment": "true" },
    env: { GCE_METADATA_HOST: host },
    [Symbol.asyncDispose]: () => stack.disposeAsync(),
  };
}
