// The demo with three processes on loopback. It runs the same `quoin backup` commands as the Jobs.

import { type ChildProcess, spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { createInterface } from "node:readline";
import { root } from "../../rigs/checkout.ts";
import { bareEnvironment, Member } from "../../rigs/members/member.ts";
import { freePorts } from "../../rigs/network/free-ports.ts";
import { NotYet, until } from "../../rigs/until.ts";
import { type ArchiverStatus, type JobReport, parseJobReport } from "../../src/backup/index.ts";
import type { TlsOptions } from "../../src/client/index.ts";
import { jsonFields } from "../../src/lib/text/json-fields.ts";
import { issueLeaf, makeAuthority } from "../../src/pki/index.ts";
import { announce, type Command, type RunOptions, run, say } from "./narrator.ts";
import type { Form } from "./story.ts";

const bin = join(root, "bin");
const storage = "backups";
const names = ["m1", "m2", "m3"];
/** demo.sh sets this variable if it has unpacked libatomic. */
const { LD_LIBRARY_PATH = "" } = process.env;

/** Keeps everything in a temporary folder, which goes when the process exits. */
export class LocalForm implements Form, AsyncDisposable {
  readonly etcdctl = ["etcdctl"] as const;
  readonly #folder = mkdtempSync(join(tmpdir(), "quoin-demo-"));
  readonly #tls = writeCertificates(this.#folder);
  #members: Member[] = [];
  #archiver: ChildProcess | undefined;
  /** The archiver's last log line, and its last status. */
  #archiverLine = "";
  #archive: ArchiverStatus | undefined;

  constructor() {
    process.on("exit", () => rmSync(this.#folder, { recursive: true, force: true, maxRetries: 5 }));
  }

  /** The user's own ETCDCTL_* variables are left out, because they could name another cluster. */
  get etcdctlOptions(): RunOptions {
    const bare = bareEnvironment();
    const env = {
      ...bare,
      PATH: `${bin}${delimiter}${bare["PATH"]}`,
      LD_LIBRARY_PATH,
      TMPDIR: this.#folder,
      ETCDCTL_ENDPOINTS: this.#members.map((member) => member.endpoint).join(","),
      ETCDCTL_CACERT: "ca.crt",
      ETCDCTL_CERT: "tls.crt",
      ETCDCTL_KEY: "tls.key",
      ETCDCTL_DIAL_TIMEOUT: "30s",
      ETCDCTL_COMMAND_TIMEOUT: "60s",
    };
    return { cwd: this.#folder, env };
  }

  async start(): Promise<void> {
    say(`The certificates, the disks and the backup are in ${this.#folder}.`);
    say("The variables ETCDCTL_* give etcdctl and quoin the endpoints and the certificates.");
    await this.#planMembers();
    await this.#startMembers();
  }

  async backUp(): Promise<void> {
    this.#startArchiver();
    await this.archive();
    const { manifest } = await this.#job("save", storage, "--verify=Restore");
    if (manifest?.verified === undefined) throw new Error("the backup is not verified");
  }

  async archive(): Promise<void> {
    const writtenMs = Date.now();
    const isArchived = (): boolean => {
      if (Date.parse(this.#archive?.completeTime ?? "") >= writtenMs) return true;
      throw new NotYet(this.#archiverLine);
    };
    await until("the archive to have every write", isArchived, 120);
    say(`The archive reaches revision ${this.#archive?.lastRevision}.`);
  }

  async destroy(): Promise<void> {
    say(`kill -9 ${this.#archiver?.pid}`);
    await this.#killArchiver();
    for (const member of this.#members) {
      say(`kill -9 ${member.pid}; rm -r ${member.name}.data`);
      await member.stop("SIGKILL");
      rmSync(member.dataDir, { recursive: true });
    }
    say(`No disk is left, only ${readdirSync(this.#folder).join(", ")}`);
  }

  async restore(): Promise<void> {
    const { initialCluster, token } = await this.#planMembers();
    const cluster = [`--initial-cluster=${initialCluster}`, `--initial-cluster-token=${token}`];
    for (const { name } of this.#members) {
      await this.#job("restore", storage, `--data-dir=${name}.data`, `--name=${name}`, ...cluster);
    }
    await this.#startMembers();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#killArchiver();
    await Promise.all(this.#members.map((member) => member.stop("SIGKILL")));
  }

  #startArchiver(): void {
    const args = ["backup", "archive", storage, "--interval=1s"];
    announce(["quoin", ...args]);
    const { cwd, env } = this.etcdctlOptions;
    const archiver = spawn("quoin", args, { cwd, env, stdio: ["ignore", "ignore", "pipe"] });
    createInterface(archiver.stderr).on("line", (line) => {
      this.#archiverLine = line;
      this.#archive = (jsonFields(line)["status"] as ArchiverStatus | undefined) ?? this.#archive;
    });
    this.#archiver = archiver;
  }

  async #killArchiver(): Promise<void> {
    if (this.#archiver?.kill("SIGKILL")) await once(this.#archiver, "exit");
  }

  /** Chooses the ports and the token of a new cluster. */
  async #planMembers(): Promise<{ initialCluster: string; token: string }> {
    const clientPorts = await freePorts(3);
    const peerPorts = await freePorts(3);
    const initialCluster = names
      .map((name, i) => `${name}=https://127.0.0.1:${peerPorts[i]}`)
      .join(",");
    const token = `demo-${randomBytes(4).toString("hex")}`;
    const tlsFlags = ["--", "--peer-"].flatMap((prefix) => [
      `${prefix}cert-file=${join(this.#folder, "tls.crt")}`,
      `${prefix}key-file=${join(this.#folder, "tls.key")}`,
      `${prefix}trusted-ca-file=${join(this.#folder, "ca.crt")}`,
      `${prefix}client-cert-auth`,
    ]);
    this.#members = names.map(
      (name, i) =>
        new Member({
          program: { name: "quoin", command: [join(bin, "etcd")] },
          name,
          folder: this.#folder,
          clientPort: clientPorts[i] as number,
          peerPort: peerPorts[i] as number,
          initialCluster,
          flags: [`--initial-cluster-token=${token}`, ...tlsFlags],
          tls: this.#tls,
          env: { LD_LIBRARY_PATH },
        }),
    );
    say(`The cluster token is ${token}.`);
    return { initialCluster, token };
  }

  async #startMembers(): Promise<void> {
    for (const member of this.#members) member.start();
    await Promise.all(this.#members.map((member) => member.ready()));
  }

  /** Runs `quoin backup`, and prints the message of its report. */
  async #job(...args: string[]): Promise<JobReport> {
    const command: Command = ["quoin", "backup", ...args];
    announce(command);
    const output = await run(command, this.etcdctlOptions);
    const report = parseJobReport(output);
    if (report === undefined) throw new Error(`quoin backup wrote no report: ${output}`);
    say(report.message);
    return report;
  }
}

/** Writes a CA, and one certificate that members and clients share. */
function writeCertificates(folder: string): TlsOptions {
  const hourMs = 3_600_000;
  const validity = {
    notBefore: new Date(Date.now() - hourMs),
    notAfter: new Date(Date.now() + hourMs),
  };
  const ca = makeAuthority({ commonName: "demo CA", ...validity });
  const { cert, key } = issueLeaf(ca, {
    commonName: "demo",
    hosts: ["127.0.0.1"],
    usages: ["server", "client"],
    ...validity,
  });
  writeFileSync(join(folder, "ca.crt"), ca.cert);
  writeFileSync(join(folder, "tls.crt"), cert);
  writeFileSync(join(folder, "tls.key"), key, { mode: 0o600 });
  return { ca: Buffer.from(ca.cert), cert: Buffer.from(cert), key: Buffer.from(key) };
}
