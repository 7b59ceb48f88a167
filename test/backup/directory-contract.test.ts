import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after } from "node:test";
import { openDestination } from "../../src/backup/storage/destination.ts";
import { destinationContract } from "../compat/backup/contract.ts";

const root = mkdtempSync(join(tmpdir(), "quoin-contract-"));
after(() => rmSync(root, { recursive: true, force: true }));

destinationContract("a volume", {
  open: (folder, signal) =>
    openDestination({ kind: "directory", directory: join(root, folder) }, signal),
  unfinished: async (folder) =>
    readdirSync(join(root, folder), { recursive: true, encoding: "utf8" }).filter((path) =>
      path.includes(".quoin-part-"),
    ).length,
});
