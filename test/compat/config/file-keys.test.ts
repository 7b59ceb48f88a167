// No key of etcd's configuration file is dropped in silence.

import assert from "node:assert/strict";
import { mkdtempDisposableSync } from "node:fs";
import { get } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import { etcd, Member, type Program, quoin } from "../../../rigs/members/member.ts";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import { authority, leaf, writePair, writeText } from "../../../rigs/tls/certificates.ts";
import { until } from "../../../rigs/until.ts";
import { parseServerConfig } from "../../../src/server/config/index.ts";
import { type FileKey, fileKeysOf } from "./etcd-structs.ts";

const real = etcd();
const skip = real === undefined && "real etcd needs Go to build";

const restrictsAccess =
  /allowed|crl|trusted|cacert|cert-?auth|cipher|m(in|ax)-?version|whitelist|cors|server-name|^Peer.*ServerName|^listen-?(client|peer)|^L[PC]Urls/i;

/** Values of the type, of which at least one is not the default. */
function samplesOf(goType: string): unknown[] {
  if (goType === "bool") return [true, false];
  if (/^(u?int|time\.Duration)/.test(goType)) return [7];
  if (goType.startsWith("[]")) return samplesOf(goType.slice(2)).map((item) => [item]);
  if (goType === "string") return ["http://127.0.0.1:7", "extensive", "u:other"];
  return [{ some: {} }];
}

const parse = (file: unknown) =>
  parseServerConfig(["--config-file=f"], {}, undefined, () => JSON.stringify(file));

/** A copy of the section in which the path leads to the value. */
function withValue(section: unknown, [key, ...rest]: readonly string[], value: unknown): unknown {
  if (key === undefined) return value;
  const others = (section ?? {}) as Record<string, unknown>;
  return { ...others, [key]: withValue(others[key], rest, value) };
}

/** Keys without which others would not show in the configuration. */
const usualKeys = { "cipher-suites": ["a"], "discovery-srv": "a", "log-outputs": ["/log"] };
const registryKeys = {
  "discovery-token": "t",
  "discovery-endpoints": "a:1",
  "discovery-user": "u:p",
};

function outcomesOf({ path, goType }: FileKey): string[] {
  const base = path[0]?.toLowerCase() === "discovery-config" ? registryKeys : usualKeys;
  // Of two spellings of a key, the lowercase one would win.
  const others = Object.fromEntries(
    Object.entries(base).filter(([key]) => key !== path[0]?.toLowerCase()),
  );
  const before = parse(others);
  assert.ok(before.kind === "config");
  return samplesOf(goType).map((value) => {
    const after = parse(withValue(others, path, value));
    if (after.kind === "exit") return "stops";
    if (!isDeepStrictEqual(after.config, before.config)) return "works";
    const names: unknown[] = [path.join("."), `--${path.join().toLowerCase()}`];
    return after.log.some(({ fields }) => names.includes(fields["key"] ?? fields["flag"]))
      ? "warns"
      : "silent";
  });
}

for (const tool of ["etcd34", "etcd35", "etcd36", "etcd"]) {
  test(`each key in the structs of ${tool} works, warns or stops the start`, { skip }, (t) => {
    const keys = fileKeysOf(tool);
    const names = keys.map(({ path }) => path.join("."));
    for (const name of ["name", "PeerTLSInfo.CRLFile", "client-transport-security.auto-tls"]) {
      assert.ok(names.includes(name), name);
    }
    t.diagnostic(`${keys.length} keys`);
    for (const key of keys) {
      const name = key.path.join(".");
      const outcomes = outcomesOf(key);
      const allowed = restrictsAccess.test(name) ? /works|stops/ : /works|stops|warns/;
      assert.match(outcomes.join(), allowed, name);
      const path = key.path.map((word) => word.toUpperCase());
      assert.deepEqual(outcomesOf({ ...key, path }), outcomes, name);
    }
  });
}

for (const [key, value] of Object.entries({
  "client-transport-security.allowed-cn": ["shop,orders"],
  "clienttlsinfo.allowedcn": "shop,orders",
})) {
  test(`${key} admits only the named client, as in etcd`, { skip }, async () => {
    for (const program of [real as Program, quoin]) {
      using temporary = mkdtempDisposableSync(join(tmpdir(), "quoin-file-keys-"));
      const folder = temporary.path;
      const ca = authority("company");
      const { certFile, keyFile } = writePair(folder, "own", leaf(ca));
      const [clientPort = 0, peerPort = 0] = await freePorts(2);
      const url = `https://127.0.0.1:${clientPort}`;
      const settings = {
        name: "m",
        "data-dir": join(folder, "data"),
        "listen-client-urls": url,
        "advertise-client-urls": url,
        "listen-peer-urls": `http://127.0.0.1:${peerPort}`,
        "client-transport-security": {
          "cert-file": certFile,
          "key-file": keyFile,
          "trusted-ca-file": writeText(folder, "ca.crt", ca.cert),
        },
      };
      const text = JSON.stringify(withValue(settings, key.split("."), value));
      const flags = [`--config-file=${writeText(folder, "config.json", text)}`];
      await using member = new Member({
        program,
        name: "m",
        folder,
        clientPort,
        peerPort,
        initialCluster: "",
        flags,
      });
      const admits = (commonName: string): Promise<boolean> =>
        new Promise((resolve) => {
          const options = { ...leaf(ca, { commonName }), ca: ca.cert, agent: false };
          const request = get(`${url}/version`, options, (it) =>
            resolve(it.resume().statusCode === 200),
          );
          request.on("error", () => resolve(false));
        });
      member.start();
      await until(`${program.name} to admit the client`, () => admits("shop,orders"));
      assert.equal(await admits("shop"), false, program.name);
    }
  });
}
