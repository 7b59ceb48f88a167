// What etcdctl's TLS flags and endpoint forms come to against a server that wants certificates: the
// real tool and ours, on the same real etcd.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { generateKeyPairSync } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { etcd, Member, type Program, quoin, toolFolder } from "../../../rigs/members/member.ts";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import { authority, leaf, writePair, writeText } from "../../../rigs/tls/certificates.ts";

const real = etcd();
const skip = real === undefined ? "real etcd needs Go to build" : false;

interface Case {
  readonly endpoint: string;
  readonly flags: readonly string[];
  /** Others wait for their timeout, so theirs is short. */
  readonly served?: boolean;
  readonly env?: Readonly<Record<string, string>>;
  /** What ours says of a connection that did not stand: etcdctl has it in a line of its log. */
  readonly why?: RegExp;
}

const batch = 4;

/** NAME.crt and .key are in the working directory; SECURE and PLAIN are the server's addresses. */
const trusting = ["--cacert=ca.crt"];
const shown = ["--cert=client.crt", "--key=client.key"];
const unknown = /x509: certificate signed by unknown authority/;
const noCertificate = /remote error: tls: certificate required/;
const wantsTls = /HTTP\/2.* https/;
const speaksPlain = /TLS handshake.* http:/;
const cases: readonly Case[] = [
  { endpoint: "https://SECURE", flags: [...trusting, ...shown], served: true },
  { endpoint: "SECURE", flags: [...trusting, ...shown], served: true },
  { endpoint: "SECURE", flags: [...shown, "--insecure-skip-tls-verify"], served: true },
  { endpoint: "https://SECURE", flags: ["--insecure-skip-tls-verify"], why: noCertificate },
  { endpoint: "https://SECURE", flags: trusting, why: noCertificate },
  { endpoint: "https://SECURE", flags: shown, why: unknown },
  { endpoint: "https://SECURE", flags: [], why: unknown },
  { endpoint: "SECURE", flags: [], why: wantsTls },
  { endpoint: "SECURE", flags: [...shown, "--cacert=other.crt"], why: unknown },
  {
    endpoint: "https://SECURE",
    flags: [...trusting, "--cert=other.crt", "--key=other.key"],
    why: /remote error: tls: /,
  },
  { endpoint: "http://SECURE", flags: [...trusting, ...shown], why: wantsTls },
  { endpoint: "PLAIN", flags: [], served: true },
  { endpoint: "http://PLAIN", flags: [...trusting, ...shown], served: true },
  { endpoint: "PLAIN", flags: [...trusting, ...shown], why: speaksPlain },
  { endpoint: "PLAIN", flags: ["--insecure-transport=false"], why: speaksPlain },
  {
    endpoint: "SECURE",
    flags: ["--insecure-transport=false", ...trusting, ...shown],
    served: true,
  },
  { endpoint: "http://PLAIN", flags: ["--insecure-transport=false"], served: true },
  { endpoint: "https://SECURE", flags: ["--cert=client.crt"] },
  { endpoint: "https://SECURE", flags: ["--key=client.key"] },
  { endpoint: "https://SECURE", flags: ["--cacert=missing"] },
  { endpoint: "https://SECURE", flags: ["--cert=client.crt", "--key=missing"] },
  { endpoint: "https://SECURE", flags: ["--cert=client.crt", "--key=other.key"] },
  { endpoint: "https://SECURE", flags: ["--cert=client.crt", "--key=rsa.key"] },
  { endpoint: "https://SECURE", flags: ["--cacert="] },
  {
    endpoint: "https://SECURE",
    flags: [],
    served: true,
    env: {
      ETCDCTL_API: "3",
      ETCDCTL_CACERT: "ca.crt",
      ETCDCTL_CERT: "client.crt",
      ETCDCTL_KEY: "client.key",
    },
  },
];

test("etcdctl and ours connect, or fail, alike over TLS", { skip }, async () => {
  const cwd = mkdtempSync(join(tmpdir(), "quoin-ctl-tls-"));
  const ca = authority("ca");
  writeText(cwd, "ca.crt", ca.cert);
  writePair(cwd, "server", leaf(ca));
  writePair(cwd, "client", leaf(ca, { hosts: [], usages: ["client"] }));
  writePair(cwd, "other", leaf(authority("other")));
  const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
  writeText(cwd, "rsa.key", privateKey.export({ type: "pkcs8", format: "pem" }));
  const [secure = 0, plain = 0, peerPort = 0] = await freePorts(3);
  const server = new Member({
    program: real as Program,
    name: "m",
    folder: cwd,
    cwd,
    clientPort: plain,
    peerPort,
    initialCluster: `m=http://127.0.0.1:${peerPort}`,
    flags: [
      `--listen-client-urls=https://127.0.0.1:${secure},http://127.0.0.1:${plain}`,
      `--advertise-client-urls=https://127.0.0.1:${secure}`,
      "--cert-file=server.crt",
      "--key-file=server.key",
      "--trusted-ca-file=ca.crt",
    ],
  });
  server.start();
  const etcdctl: [string] = [join(toolFolder("etcd") as string, "etcdctl")];
  const [node, program] = quoin.command;
  const ours: [string, ...string[]] = [node, program as string, "ctl"];
  const ask = ({ endpoint, flags, served, env = {} }: Case, tool: [string, ...string[]]) => {
    const where = endpoint
      .replace("SECURE", `127.0.0.1:${secure}`)
      .replace("PLAIN", `127.0.0.1:${plain}`);
    const seconds = served ? 30 : 2;
    const timeouts = [`--dial-timeout=${seconds}s`, `--command-timeout=${seconds}s`];
    const args = [...flags, `--endpoints=${where}`, ...timeouts, "put", "k", "v"];
    return run(tool, args, cwd, env);
  };
  try {
    await server.ready();
    // Some wait for their timeout: a few at a time.
    for (let at = 0; at < cases.length; at += batch) {
      await Promise.all(
        cases.slice(at, at + batch).map(async (given) => {
          const [theirs, first] = await Promise.all([ask(given, etcdctl), ask(given, ours)]);
          // On a busy machine the reason may come later than a short timeout.
          const isLate = first.includes("timed out while connecting");
          const mine = isLate ? await ask({ ...given, served: true }, ours) : first;
          const what = `${given.endpoint} ${given.flags.join(" ")}`;
          assert.equal(theirs.startsWith("0 OK"), given.served ?? false, what);
          const [said, problem = ""] = mine.split(/ \((?=https?:|127)/);
          assert.equal(said, theirs, what);
          assert.match(problem, given.why ?? /^$/, what);
        }),
      );
    }
  } finally {
    await server.stop("SIGKILL");
    rmSync(cwd, { recursive: true, force: true });
  }
});

/** Exit code, standard output and the last words, which are no log line. */
function run(
  [file, ...first]: readonly [string, ...string[]],
  args: readonly string[],
  cwd: string,
  more: Readonly<Record<string, string>>,
): Promise<string> {
  const env = { PATH: process.env["PATH"] ?? "", ...more };
  return new Promise((resolve) => {
    const child = execFile(file, [...first, ...args], { cwd, env }, (_, stdout, stderr) => {
      const last = stderr.trimEnd().split("\n").at(-1) ?? "";
      resolve(`${child.exitCode} ${stdout}${last.startsWith("{") ? "" : last}`);
    });
  });
}
