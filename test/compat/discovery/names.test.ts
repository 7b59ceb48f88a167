// Names resolve as with etcd. The file runs itself again in namespaces with their own network, host name and
// resolver files, so its ports are free and no query leaves the machine.

import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { Resolver } from "node:dns/promises";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { get } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import {
  bareEnvironment,
  Member,
  type Program,
  quoin,
  toolFolder,
} from "../../../rigs/members/member.ts";
import { quoinEntry } from "../../../rigs/programs.ts";
import { authority, clientTls, leaf, writeMemberTls } from "../../../rigs/tls/certificates.ts";
import { until } from "../../../rigs/until.ts";

const setUp = `ip link set lo up; ip addr add fd00::a/128 dev lo nodad
  echo box.shop.test >/proc/sys/kernel/hostname
  for file in hosts resolv.conf nsswitch.conf host.conf; do
    touch "$0/$file"; mount --bind "$0/$file" /etc/$file
  done
  exec "$@"`;

const hosts = `127.0.0.1 localhost Only.Hosts.test rooted.hosts.test.
127.0.0.2 db.first.test db.alias.test # db.comment.test
127.0.0.2\tdb.second.test twice.test
127.0.0.3 twice.test
FD00:0:0::000A db.six.test
garbage db.first.test
127.0.0.5 stale.test
`;

/** The client port is not the default, on which etcdctl falls back. */
const records = [
  "--host-record=m.shop.test,stale.test,127.0.0.1",
  "--ptr-record=4.0.0.127.in-addr.arpa,db.one.test",
  "--ptr-record=4.0.0.127.in-addr.arpa,db.two.test",
  "--ptr-record=2.0.0.127.in-addr.arpa,db.hidden.test",
  "--srv-host=_etcd-server._tcp.store.shop.test,m.shop.test,2380",
  "--srv-host=_etcd-client._tcp.store.shop.test,m.shop.test,3379",
  "--srv-host=_etcd-client._tcp.alias.shop.test,m.shop.test,3379",
  "--cname=_etcd-client._tcp.alias,m.shop.test",
  // Each of these names leads to the member in one of its two forms.
  "--srv-host=_etcd-client._tcp.bare,m.shop.test,3379",
  "--srv-host=_etcd-client._tcp.bare.shop.test,m.shop.test,1",
  "--srv-host=_etcd-client._tcp.searched,m.shop.test,1",
  "--srv-host=_etcd-client._tcp.searched.shop.test,m.shop.test,3379",
];

/** A name in a peer's certificate, the peer's address, and whether it is admitted. */
const peers = [
  ["*.first.test", "127.0.0.2", true],
  ["*.alias.test", "127.0.0.2", true],
  ["*.second.test", "127.0.0.2", true],
  ["*.comment.test", "127.0.0.2", false],
  ["*.hidden.test", "127.0.0.2", false],
  ["*.first.test", "127.0.0.3", false],
  ["*.alias.test", "127.0.0.3", false],
  ["TWICE.test", "127.0.0.3", true],
  ["*.one.test", "127.0.0.4", true],
  ["*.two.test", "127.0.0.4", true],
  ["*.six.test", "fd00::a", true],
  ["DB.six.test", "fd00::a", true],
  ["db.six.test", "::1", false],
] as const;

/** A domain, the lines of resolv.conf, and whether the member is found. */
const domains = [
  ["store", "search other.test shop.test.", true],
  ["store", "search other.test\ndomain shop.test", true],
  ["store", "", true],
  ["store", "search shop.test\nsearch other.test", false],
  ["store.", "search shop.test", false],
  ["store.shop.test.", "search other.test", true],
  ["alias", "search shop.test", true],
  ["bare", "search shop.test\noptions ndots:2", true],
  ["searched", "search shop.test\noptions ndots:3", true],
] as const;

/** Both are given only in the namespaces. */
const [folder = "", etcdFolder] = process.argv.slice(2);

function setResolvConf(lines: string): void {
  writeFileSync(join(folder, "resolv.conf"), `nameserver 127.0.0.1\n${lines}\n`);
}

function testProgram(program: Program, [etcdctl, ...firstArgs]: Program["command"]): void {
  const common = { program, folder: join(folder, program.name), clientPort: 3379, peerPort: 2380 };
  const reads = (...flags: string[]): boolean => {
    const args = [
      ...firstArgs,
      ...flags,
      "--dial-timeout=30s",
      "--command-timeout=30s",
      "get",
      "k",
    ];
    return spawnSync(etcdctl, args, { env: bareEnvironment() }).status === 0;
  };

  test(`${program.name} matches a peer's address by /etc/hosts and PTR records`, async () => {
    const ca = authority("shop");
    const own = leaf(ca, { hosts: ["127.0.0.1", "::1"] });
    const flags = [
      ...writeMemberTls(folder, ca, own).flags,
      "--listen-peer-urls=https://[::]:2380",
    ];
    const initialCluster = "peer=https://127.0.0.1:2380";
    await using member = new Member({
      ...common,
      name: "peer",
      initialCluster,
      flags,
      tls: clientTls(ca, own),
    });
    member.start();
    await member.ready();
    for (const [name, localAddress, expected] of peers) {
      const host = localAddress.includes(":") ? "[::1]" : "127.0.0.1";
      const options = {
        ...clientTls(ca, leaf(ca, { hosts: [name] })),
        localAddress,
        agent: false,
        rejectUnauthorized: false,
      };
      const isAdmitted = await new Promise((resolve) => {
        const request = get(`https://${host}:2380/version`, options, (it) =>
          resolve(it.resume().statusCode === 200),
        );
        request.on("error", () => resolve(false));
      });
      assert.equal(isAdmitted, expected, `${name} from ${localAddress}`);
    }
  });

  test(`${program.name} and its etcdctl complete SRV names by the search list`, async () => {
    setResolvConf("search other.test test");
    await using member = new Member({
      ...common,
      name: "srv",
      initialCluster: "",
      flags: ["--discovery-srv=store.shop"],
    });
    member.start();
    await member.ready();
    for (const [domain, lines, expected] of domains) {
      setResolvConf(lines);
      assert.equal(
        reads(`--discovery-srv=${domain}`, "--insecure-discovery"),
        expected,
        `${domain}: ${lines}`,
      );
    }
  });

  test(`${program.name} and its etcdctl find each spelling of a name in /etc/hosts`, async (t) => {
    await using member = new Member({
      ...common,
      name: "dot",
      initialCluster: "dot=http://only.hosts.test.:2380",
    });
    member.start();
    await member.ready();
    for (const host of ["ONLY.hosts.test.", "rooted.hosts.test"]) {
      assert.ok(reads(`--endpoints=${host}:3379`), host);
    }
    writeFileSync(join(folder, "nsswitch.conf"), "hosts: dns files\n");
    t.after(() => writeFileSync(join(folder, "nsswitch.conf"), "hosts: files dns\n"));
    assert.ok(reads("--endpoints=stale.test:3379"), "DNS comes first if the system says so");
  });
}

if (etcdFolder === undefined) {
  const inNamespaces = (command: (folder: string) => string[]) => {
    using files = mkdtempDisposableSync(join(tmpdir(), "quoin-names-"));
    const args = [
      "--net",
      "--mount",
      "--uts",
      "sh",
      "-ec",
      setUp,
      files.path,
      ...command(files.path),
    ];
    return spawnSync("unshare", args, { env: bareEnvironment(), encoding: "utf8" });
  };
  const tools = toolFolder("etcd");
  const canRun = tools !== undefined && inNamespaces(() => ["dnsmasq", "--version"]).status === 0;
  test("names resolve as with etcd", {
    skip: !canRun && "needs Go, root, iproute2 and dnsmasq",
  }, () => {
    const { status, stdout, stderr } = inNamespaces((files) => [
      process.execPath,
      import.meta.filename,
      files,
      tools as string,
    ]);
    assert.equal(status, 0, stdout + stderr);
  });
} else {
  writeFileSync(join(folder, "hosts"), hosts);
  writeFileSync(join(folder, "nsswitch.conf"), "hosts: files dns\n");
  setResolvConf("");
  const onlyRecords = [
    "--no-daemon",
    "--conf-file=/dev/null",
    "--no-resolv",
    "--no-hosts",
    "--local=/#/",
  ];
  const dnsmasq = spawn("dnsmasq", [...onlyRecords, ...records], { stdio: "ignore" });
  before(() => until("dnsmasq", () => new Resolver().resolve4("m.shop.test")));
  after(() => dnsmasq.kill());
  testProgram({ name: "etcd", command: [join(etcdFolder, "etcd")] }, [join(etcdFolder, "etcdctl")]);
  testProgram(quoin, [process.execPath, quoinEntry, "ctl"]);
}
