// Follows docs/systemd.md and the swap from Debian's etcd service, with a release's tarball, on
// machines that run systemd. It needs root, and no Kubernetes.

import assert from "node:assert/strict";
import { cpSync, mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { architectures } from "../../rigs/machine/architectures.ts";
import { Page } from "../../rigs/manual-page.ts";
import { until } from "../../rigs/until.ts";
import { execute } from "../rig/commands.ts";
import { type Machine, Network } from "./machines.ts";

const page = new Page("docs/systemd.md", { hasSystemd: true });
const downloads = mkdtempDisposableSync(join(tmpdir(), "quoin-downloads-"));
const architecture = architectures.find(({ cpu }) => cpu === process.arch)!;
const network = await Network.create();
/** etcdctl's defaults are too short for a busy machine. */
const patience = "export ETCDCTL_DIAL_TIMEOUT=60s ETCDCTL_COMMAND_TIMEOUT=60s\n";

/** What administrators often add to a unit. Node cannot run with MemoryDenyWriteExecute. */
const sandboxing = `CapabilityBoundingSet=
LockPersonality=yes
NoNewPrivileges=yes
PrivateDevices=yes
PrivateTmp=yes
ProtectControlGroups=yes
ProtectHome=yes
ProtectKernelTunables=yes
ProtectProc=invisible
ProtectSystem=strict
RestrictAddressFamilies=AF_INET AF_INET6 AF_UNIX
RestrictNamespaces=yes
SystemCallArchitectures=native
SystemCallFilter=@system-service
SystemCallFilter=~@privileged @resources`;

before(() => execute([process.execPath, "tools/release/tarball-cli.ts", downloads.path]));

after(async () => {
  downloads.remove();
  await network[Symbol.asyncDispose]();
});

/** A machine with the tarball in root's home folder. */
async function newMachine(name: string, address: string): Promise<Machine> {
  const machine = await network.add(name, address);
  cpSync(downloads.path, join(machine.root, "root"), { recursive: true });
  return machine;
}

const forThisArchitecture = (script: string): string =>
  script.replaceAll("amd64", architecture.name);

/** Gives a service more settings, until the machine's next boot. */
function override(machine: Machine, unit: string, settings: string): Promise<string> {
  const file = `[Service]\n${settings}`;
  return machine.run(`echo '${file}' | systemctl edit --runtime --stdin ${unit}`);
}

async function allActive(machines: readonly Machine[], unit: string): Promise<void> {
  for (const machine of machines) await machine.reaches(unit, "ActiveState", "active");
}

// Each test continues with the machines as the one before has left them.
describe("three members under systemd", () => {
  const [enable = "", check = ""] = page.scripts("5. Start");
  const variables = patience + check.match(/^export .*\n/gm)?.join("");
  const machines: Machine[] = [];
  let m1: Machine;
  let m2: Machine;
  let m3: Machine;

  const etcdctl = (args: string): Promise<string> => m1.run(`${variables}etcdctl ${args}`);

  /** Reads from this machine's member alone. */
  const valueOn = ({ address }: Machine, key: string): Promise<string> =>
    m1.run(
      `${variables}ETCDCTL_ENDPOINTS=https://${address}:2379 etcdctl get ${key} --print-value-only`,
    );

  async function backups(): Promise<{ key: string; revision: number; state: string }[]> {
    return JSON.parse(await m1.run("quoin backup list /var/lib/quoin-backups -o json")).backups;
  }

  after(() => Promise.all(machines.map((it) => it.powerOff())));

  test("the programs and the units are installed as the page says", async () => {
    m1 = await newMachine("m1", "10.0.0.11");
    m2 = await newMachine("m2", "10.0.0.12");
    m3 = await newMachine("m3", "10.0.0.13");
    machines.push(m1, m2, m3);
    await m1.run(page.commands("1. Create the certificates"));
    for (const machine of machines) {
      const { name, address, root } = machine;
      cpSync(join(m1.root, "root", name), join(root, "etc/quoin"), { recursive: true });
      await machine.run(forThisArchitecture(page.commands("2. Install the programs")));
      const values = `NAME=${name} ADDRESS=${address}\n`;
      await machine.run(values + page.commands("3. Configure the members"));
    }
    await m1.run(page.commands("4. Configure the backups"));
    assert.equal(await m1.run("systemd-analyze verify /etc/systemd/system/quoin* 2>&1"), "");
  });

  test("a member is active only once it has a quorum, and stops cleanly without one", async () => {
    await m1.run(enable);
    const hasCampaigned = async () => /became pre-candidate/.test(await m1.log("quoin"));
    await until("the first member to look for the others", hasCampaigned, 90, 500);
    assert.equal(await m1.property("quoin", "ActiveState"), "activating");
    await m1.run("systemctl stop quoin");
    assert.equal(await m1.property("quoin", "Result"), "success");
    await m1.run("systemctl start --no-block quoin");

    const withoutTimer = enable.replace(/^.*# on the machine of step 4$/m, "");
    for (const machine of [m2, m3]) await machine.run(withoutTimer);
    await allActive(machines, "quoin");
    assert.match(await m1.run(patience + check), /^OK$/m);
  });

  test("a member runs as its user, and derives its budgets from MemoryMax", async () => {
    const pid = await m1.property("quoin", "MainPID");
    assert.equal(await m1.run(`ps -o user=,comm= -p ${pid} | xargs`), "quoin etcd");
    const metrics = await m1.run(`${variables}
      curl -sS --cacert $ETCDCTL_CACERT --cert $ETCDCTL_CERT --key $ETCDCTL_KEY https://${m1.address}:2379/metrics`);
    const budget = /^quoin_state_memory_budget_bytes (.*)/m.exec(metrics)?.[1];
    // docs/sizing.md: two thirds of what exceeds 256 MiB.
    assert.equal(Number(budget), Math.ceil(((5 * 2 ** 30 - 256 * 2 ** 20) * 2) / 3));
  });

  test("a restart stops the member cleanly, and keeps its data", async () => {
    await etcdctl("put restart kept");
    await m2.run("systemctl restart quoin");
    assert.equal(await valueOn(m2, "restart"), "kept");
    const events = await m2.run("journalctl --sync; journalctl --output=cat UNIT=quoin.service");
    assert.match(events, /Deactivated successfully/);
    assert.doesNotMatch(events, /Failed|Killing/);
  });

  test("systemd restarts all members after kill -9, with their data", async () => {
    await etcdctl("put kill kept");
    await Promise.all(machines.map((it) => it.run("systemctl kill --signal=KILL quoin")));
    for (const machine of machines) await machine.reaches("quoin", "NRestarts", "1");
    await allActive(machines, "quoin");
    for (const machine of machines) assert.equal(await valueOn(machine, "kill"), "kept");
  });

  test("the members return after a reboot, and the timer makes up for a missed night", async () => {
    assert.match(await m1.property("quoin-backup.timer", "NextElapseUSecRealtime"), / 03:00:00 /);
    await m1.run("systemctl start quoin-backup");
    const { header } = JSON.parse(await etcdctl("put reboot kept -w json"));
    await Promise.all(machines.map((it) => it.powerOff()));
    // The time of this file is that of the timer's last run.
    const stamp = join(m1.root, "var/lib/systemd/timers/stamp-quoin-backup.timer");
    await execute(["touch", "--no-create", "--date=2 days ago", stamp]);

    // The backup has to wait for the quorum.
    await m1.boot();
    await m1.reaches("quoin-backup.timer", "SubState", "running");
    for (const machine of [m2, m3]) await machine.boot();
    await allActive(machines, "quoin");
    for (const machine of machines) assert.equal(await valueOn(machine, "reboot"), "kept");

    await m1.reaches("quoin-backup.timer", "SubState", "waiting");
    assert.equal(await m1.property("quoin-backup", "Result"), "success");
    const saved = (await backups()).find(({ revision }) => revision === header.revision);
    assert.equal(saved?.state, "Verified");
  });

  test("the cluster is restored from the timer's backup", async () => {
    await etcdctl("put reboot 'written after the backup'");
    for (const machine of machines) await machine.run("systemctl stop quoin");
    const folder = join(m1.root, "var/lib/quoin-backups");
    const [restore, start = ""] = page.scripts("Restore");
    for (const machine of machines) {
      cpSync(folder, join(machine.root, "root/backups"), { recursive: true });
      await machine.run(`BACKUPS=./backups TOKEN=orders-2\n${restore}`);
    }
    for (const machine of machines) await machine.run(start);
    await allActive(machines, "quoin");
    for (const machine of machines) assert.equal(await valueOn(machine, "reboot"), "kept");
  });

  test("a member feeds the watchdog", async () => {
    await override(m3, "quoin", "WatchdogSec=20");
    await m3.run("systemctl restart quoin");
    const lastPing = () => m3.property("quoin", "WatchdogTimestampMonotonic");
    const seen = new Set<string>();
    await until("two more pings", async () => seen.add(await lastPing()).size === 3, 90, 500);
    assert.equal(await m3.property("quoin", "NRestarts"), "0");
  });

  // The leader changes the members only if its peers have been connected for five seconds. The
  // watchdog's test has taken longer than that.
  test("a member that has lost its data is replaced", async () => {
    const id = /^(\w+), started, m3,/m.exec(await etcdctl("member list"))?.[1];
    await m3.run("systemctl stop quoin; mv /var/lib/quoin/data /var/lib/quoin/lost");
    await m3.run(
      variables + page.commands("Replace a member").replace("remove ID", `remove ${id}`),
    );
    assert.equal(await valueOn(m3, "reboot"), "kept");
  });

  test("a failed mount prevents the backup, and with nofail not the boot", async () => {
    // A file cannot be mounted on a folder.
    await m1.run(`touch /srv/storage
      echo /srv/storage /var/lib/quoin-backups none bind,nofail >>/etc/fstab`);
    await m1.powerOff();
    await m1.boot();
    await allActive(machines, "quoin");
    const onLocalDisk = await backups();
    await assert.rejects(m1.run("systemctl start quoin-backup"), /A dependency job .* failed/);
    assert.equal(await m1.property("quoin-backup", "ActiveState"), "inactive");
    assert.match(await m1.run("systemctl --failed"), /backups\.mount/);
    assert.deepEqual(await backups(), onLocalDisk);

    await m1.run("rm /srv/storage; mkdir /srv/storage; systemctl start quoin-backup");
    assert.match(await m1.run("ls /srv/storage/prod/orders"), /\.db\.zst$/m);
  });

  test("a member serves under systemd's usual sandboxing", async () => {
    const shortLog = "Environment=ETCD_SNAPSHOT_COUNT=10 ETCD_SNAPSHOT_CATCHUP_ENTRIES=1";
    for (const machine of machines) {
      await override(machine, "quoin", `${sandboxing}\n${shortLog}`);
      await machine.run("systemctl restart quoin");
    }
    const pid = await m2.property("quoin", "MainPID");
    assert.match(await m2.run(`cat /proc/${pid}/status`), /^Seccomp:\s+2$/m);
    await etcdctl("put sandbox served");
    assert.equal(await valueOn(m2, "sandbox"), "served");
  });

  test("a sandboxed member catches up by a snapshot", async () => {
    await m2.run("systemctl stop quoin");
    await m1.run(`${variables}ETCDCTL_ENDPOINTS=https://${m1.address}:2379
      for n in {1..50}; do etcdctl put missed $n; done`);
    // A running member keeps whole segments of its log. After a restart, it has none before its last cut.
    for (const machine of [m1, m3]) await machine.run("systemctl restart quoin");
    await m2.run("systemctl start quoin");
    assert.equal(await valueOn(m2, "missed"), "50");
    assert.match(await m2.log("quoin"), /"applied snapshot"/);
    assert.equal(await m2.property("quoin", "NRestarts"), "0");
  });

  test("a sandboxed backup reads what a verification by root has left", async () => {
    await m1.run("quoin backup verify /var/lib/quoin-backups --verify=Restore");
    assert.equal(await m1.run("find /var/lib/quoin-backups ! -user quoin"), "");
    await override(m1, "quoin-backup", sandboxing);
    await m1.run("systemctl start quoin-backup");
    assert.equal((await backups()).at(-1)?.state, "Verified");
  });

  test("a TasksMax that is too low is named in one line of the journal", async () => {
    await override(m3, "quoin", "TasksMax=20\nRestart=no");
    await assert.rejects(m3.run("systemctl restart quoin"), /Job for quoin.service failed/);
    assert.equal(await m3.property("quoin", "ExecMainStatus"), "1");
    const oneLine = /^.*too few threads: .*quoin.service.*TasksMax\) allows 20,.*$/;
    assert.match(await m3.log("quoin"), oneLine);
  });

  test("MemoryDenyWriteExecute crashes a member with the message that the page quotes", async () => {
    await override(m2, "quoin", "MemoryDenyWriteExecute=yes\nRestart=no");
    await assert.rejects(m2.run("systemctl restart quoin"), /Job for quoin.service failed/);
    const message = "Check failed: 12 ==";
    assert.ok(page.text.includes(message));
    assert.match(await m2.log("quoin"), new RegExp(message));
  });

  test("all commands of the page have run", () => {
    assert.deepEqual(page.unusedHeadings(), []);
  });
});

describe("three members of Debian's etcd service", () => {
  const swapPage = new Page("docs/swap-the-binary.md", { hasSystemd: true });
  const [check = "", swap = ""] = swapPage.scripts("Debian's etcd service");
  const addresses = { d1: "10.0.0.21", d2: "10.0.0.22", d3: "10.0.0.23" };
  const machines: Machine[] = [];

  /** Debian's own etcdctl, which asks this machine's member alone. */
  const etcdctl = (machine: Machine, args: string): Promise<string> =>
    machine.run(`${patience}/usr/bin/etcdctl --endpoints=${machine.address}:2379 ${args}`);

  /** Each member's IDs, revision and keys. */
  async function everything(): Promise<unknown[]> {
    const read = async (machine: Machine): Promise<unknown> => {
      const { header, kvs } = JSON.parse(await etcdctl(machine, "get '' --prefix -w json"));
      return [header.cluster_id, header.member_id, header.revision, kvs];
    };
    return Promise.all(machines.map(read));
  }

  before(async () => {
    const peers = Object.entries(addresses).map(([name, ip]) => `${name}=http://${ip}:2380`);
    for (const [name, address] of Object.entries(addresses)) {
      const machine = await newMachine(name, address);
      machines.push(machine);
      // The service has settings of both kinds, variables and flags.
      const settings = `ETCD_INITIAL_CLUSTER=${peers.join(",")}
ETCD_LISTEN_PEER_URLS=http://${address}:2380
ETCD_INITIAL_ADVERTISE_PEER_URLS=http://${address}:2380
DAEMON_ARGS="--listen-client-urls=http://${address}:2379 --advertise-client-urls=http://${address}:2379"`;
      await machine.run(`echo '${settings}' >>/etc/default/etcd
        systemctl enable --now --no-block etcd`);
    }
    await allActive(machines, "etcd");
  });

  test("each member keeps its ID and all keys through the swap", async () => {
    const install = new Page("docs/install.md").commands("The programs, from a tarball");
    for (const machine of machines) {
      const lease = /^lease (\w+)/.exec(await etcdctl(machine, "lease grant 3600"))?.[1];
      await etcdctl(machine, `put leased-${machine.name} value --lease=${lease}`);
      const beforeSwap = await everything();

      await machine.run(`sha256sum *.tar.gz >SHA256SUMS\n${forThisArchitecture(install)}`);
      assert.equal(JSON.parse(await machine.run(check)).converts, true);
      await machine.run(swap);
      assert.match(await machine.log("etcd"), /"quoin":"\d/);
      await etcdctl(machine, "endpoint health --cluster");
      assert.deepEqual(await everything(), beforeSwap);
      await etcdctl(machine, `put greeting 'written through Quoin on ${machine.name}'`);
    }
  });

  test("the swapped members return after a reboot", async () => {
    const beforeReboot = await everything();
    await Promise.all(machines.map((it) => it.powerOff()));
    for (const machine of machines) await machine.boot();
    await allActive(machines, "etcd");
    assert.deepEqual(await everything(), beforeReboot);
  });
});
