import assert from "node:assert/strict";
import { test } from "node:test";
import { type Entry, EntryType } from "../../../src/core/raft/index.ts";
import { index, term } from "../../../src/core/types.ts";
import { bytesOfText } from "../../../src/lib/bytes/byte-text.ts";
import {
  decodeLogEntry,
  encodeLogEntry,
  quoinpb,
  rpcpb,
  unpackEntries,
} from "../../../src/proto/index.ts";
import { packed } from "../../../src/server/archive/entries.ts";

test("an entry that loses its password keeps the bytes of its names", () => {
  const name = "m\udcfcller";
  const header = { id: 1n, username: "r\udcf6ot", authRevision: 2 };
  const add = (password: string) =>
    rpcpb.newInternalRaftRequest({
      header,
      authUserAdd: rpcpb.newAuthUserAddRequest({ name, password, options: { noPassword: true } }),
    });
  const data = encodeLogEntry(add("secret"));
  const entry: Entry = { type: EntryType.Normal, index: index(1), term: term(1), data };
  const [sent] = unpackEntries(quoinpb.newLogBatch(packed([entry], undefined)));
  assert.ok(Buffer.from(sent!.data).includes(bytesOfText(name)));
  assert.deepEqual(decodeLogEntry(sent!.data), add(""));
});
