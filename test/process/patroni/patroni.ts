// One Patroni with its PostgreSQL, from e2e/tools/patroni.

import { execFile, spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { globSync, mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { bareEnvironment } from "../../../rigs/members/member.ts";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import { writeText } from "../../../rigs/tls/certificates.ts";

export interface PatroniOptions {
  /** The folder of the tool. */
  readonly tool: string;
  readonly source: "debian" | "pypi";
  readonly folder: string;
  readonly scope: string;
  readonly name: string;
  readonly etcd3: object;
  /** Changes to the default time limits. */
  readonly dcs: object;
}

export interface Patroni extends AsyncDisposable {
  readonly name: string;
  log(): string;
  sql(statement: string): Promise<string>;
}

const password = randomUUID();

/**
 * PostgreSQL refuses to run as root, and another user cannot reach root's cache without the mount.
 * PostgreSQL also outlives Patroni. But the whole PID namespace ends when this script's input does.
 */
const script = `exec >>log 2>&1
  mkdir tool; chown -R nobody .; mount --bind "$0" tool
  setpriv --reuid nobody --regid nogroup --clear-groups /usr/bin/python3 -m patroni patroni.yml &
  cat`;

export async function startPatroni(options: PatroniOptions): Promise<Patroni> {
  const { tool, scope, etcd3, dcs } = options;
  const name = `${scope}-${options.name}`;
  const home = join(options.folder, name);
  mkdirSync(home, { mode: 0o700 });
  const mounted = join(home, "tool");
  const [bin = ""] = globSync("debian/usr/lib/postgresql/*/bin", { cwd: tool });
  const [libraries = ""] = globSync("debian/usr/lib/*-linux-gnu", { cwd: tool });
  const [api, address] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const settings = {
    scope,
    name,
    etcd3,
    restapi: { listen: api, connect_address: api },
    bootstrap: { dcs, initdb: ["no-sync"] },
    watchdog: { mode: "off" },
    postgresql: {
      listen: address,
      connect_address: address,
      data_dir: join(home, "data"),
      bin_dir: join(mounted, bin),
      authentication: {
        superuser: { username: "postgres", password },
        replication: { username: "replicator", password },
      },
      pg_hba: ["host all,replication all 127.0.0.1/32 md5"],
      parameters: {
        unix_socket_directories: home,
        fsync: "off",
        dynamic_shared_memory_type: "mmap",
      },
      basebackup: [{ checkpoint: "fast" }, "no-sync"],
    },
  };
  writeText(home, "patroni.yml", JSON.stringify(settings));
  const logFile = writeText(home, "log", "");
  const modules = [
    ...(options.source === "pypi" ? ["pypi"] : []),
    "debian/usr/lib/python3/dist-packages",
  ];
  const namespaces = ["--ipc", "--pid", "--fork", "--mount-proc"];
  const child = spawn("unshare", [...namespaces, "sh", "-ec", script, tool], {
    cwd: home,
    env: {
      ...bareEnvironment(),
      HOME: home,
      PYTHONPATH: modules.map((path) => join(mounted, path)).join(":"),
      LD_LIBRARY_PATH: join(mounted, libraries),
    },
    stdio: ["pipe", "ignore", "inherit"],
  });
  const ended = once(child, "exit");
  return {
    name,
    log: () => readFileSync(logFile, "utf8"),
    async sql(statement) {
      const env = { PGPASSWORD: password, LD_LIBRARY_PATH: join(tool, libraries) };
      const args = ["-XAtc", statement, `postgresql://postgres@${address}`];
      return (await promisify(execFile)(join(tool, bin, "psql"), args, { env })).stdout.trim();
    },
    async [Symbol.asyncDispose]() {
      child.stdin.destroy();
      await ended;
    },
  };
}
