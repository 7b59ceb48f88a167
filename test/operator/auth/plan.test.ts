// Stories of users, roles and authentication.

import assert from "node:assert/strict";
import { test } from "node:test";
import { AuthController } from "../../../src/operator/auth/controller.ts";
import { deletedMax } from "../../../src/operator/auth/plan/deleted.ts";
import { isIssuedBy, readCertificate } from "../../../src/pki/index.ts";
import { describeUsers } from "../../../src/plugin/status/users.ts";
import { backup } from "../backup/records.ts";
import { planAuth } from "../status/checked-plans.ts";
import { AuthWorld, emptyStore, hourMs } from "./auth-world.ts";

const password = { type: "Password" } as const;

function enabled(): AuthWorld {
  const world = new AuthWorld();
  world.role("app", { permissions: [{ access: "ReadWrite", prefix: "/app/" }] });
  world.user("app", { roles: ["app"] });
  world.edit({ enabled: true });
  world.run();
  assert.equal(world.store.enabled, true);
  return world;
}

test("authentication goes on last, and only when every certificate name has a user", () => {
  const world = new AuthWorld();
  world.connects("root", "app", "debug");
  world.edit({ enabled: true });
  assert.deepEqual(world.run(), ['creating user "root"', 'granting role "root" to user "root"']);
  assert.deepEqual(world.status.clientsWithoutUser, ["app", "debug"]);
  world.edit({ ignoredClients: ["debug"] });
  world.user("app", { roles: ["app"] });
  assert.deepEqual(world.run(), [
    'creating user "app"',
    "writing Secret app-credentials with a new certificate",
  ]);
  assert.match(world.status.message ?? "", /^EtcdUser app .*no role "app".* users a$/s);
  world.role("app", { permissions: [{ access: "Read", prefix: "/app/" }] });
  assert.deepEqual(world.run(), [
    'creating role "app"',
    'granting READ on ["/app/", "/app0") to role "app"',
    'granting role "app" to user "app"',
    "enabling authentication",
  ]);
  assert.deepEqual([world.status.enabled, world.status.reason], [true, undefined]);
  world.edit({ enabled: false });
  assert.deepEqual(world.run(), ["disabling authentication"]);
});

test("a name outlives the member that saw it, for a day", () => {
  const world = new AuthWorld();
  world.connects("nightly");
  assert.deepEqual(world.run(), []);
  const { status } = world;
  world.nowMs += hourMs - 1000;
  world.run();
  assert.deepEqual(world.status, status, "status is not written for every connection");
  world.connects();
  world.edit({ enabled: true });
  world.nowMs += 24 * hourMs - 1000;
  world.run();
  assert.equal(world.status.reason, "ClientsWithoutUser");
  world.nowMs += 2000;
  assert.deepEqual(world.run(), ["enabling authentication"]);
});

test("the use of the gateway outlives the member that saw it, for a day", () => {
  const world = new AuthWorld();
  world.user("web");
  const used = { name: "web", idleSeconds: 0, gateway: true, gatewayIdleSeconds: 2 * 3600 };
  world.names = { ...world.names, clients: [used] };
  world.run();
  world.edit({ enabled: true });
  // The member has restarted, and the client connects without the gateway since.
  world.connects("web");
  for (let hours = 3; hours < 25; hours++) {
    world.nowMs += hourMs;
    world.run();
    assert.equal(world.status.reason, "GatewayClients", `after ${hours} hours`);
  }
  world.nowMs += hourMs;
  assert.deepEqual(world.run(), ["enabling authentication"]);
});

test("a key that someone adds to a user's Secret causes no write, and survives a renewal", () => {
  const world = enabled();
  const secret = world.secrets.get("app-credentials");
  assert.ok(secret);
  world.secrets.set("app-credentials", { ...secret, data: { ...secret.data, jks: btoa("x") } });
  assert.deepEqual(world.run(), []);
  world.nowMs += 61 * 24 * hourMs;
  assert.deepEqual(world.run(), ["writing Secret app-credentials with a new certificate"]);
  assert.equal(world.field("app-credentials", "jks"), "x");
});

test("whatever hides a client keeps authentication off, until the check is skipped", () => {
  const gateway = [{ name: "root", idleSeconds: 0, gateway: true }];
  for (const [reason, harm] of Object.entries<(world: AuthWorld) => unknown>({
    ClientsNotReported: (w) =>
      Object.assign(w.override, { authPages: new Map([["a-1", undefined]]) }),
    AnonymousClients: (w) => Object.assign(w.names, { anonymous: true }),
    TooManyClients: (w) => Object.assign(w.names, { complete: false }),
    GatewayClients: (w) => Object.assign(w.names, { clients: gateway }),
  })) {
    const world = new AuthWorld();
    harm(world);
    world.edit({ enabled: true });
    world.run();
    assert.deepEqual([world.store.enabled, world.status.reason], [false, reason]);
    world.edit({ skipClientCheck: true });
    assert.deepEqual(world.run(), ["enabling authentication"]);
  }
});

test("without TLS the operator and its backups get a password first", () => {
  const world = new AuthWorld("Disabled");
  world.edit({ enabled: true, skipClientCheck: true });
  assert.deepEqual([world.run(), world.status.reason], [[], "OperatorNeedsPassword"]);
  world.putSecret("login", { username: "admin", password: "one" });
  world.edit({ secretRef: { name: "login" } });
  world.override = { backupsWithoutLogin: ["Job running"] };
  world.run();
  assert.deepEqual([world.store.enabled, world.status.reason], [false, "BackupsWithoutPassword"]);
  world.override = {};
  assert.deepEqual(world.run(), ["enabling authentication"]);
  world.putSecret("login", { password: "two" });
  assert.deepEqual(world.run(), [
    'setting the password of user "admin"',
    "writing Secret a-operator-login",
  ]);
  world.user("admin", { authentication: password });
  world.user("web");
  world.run();
  assert.deepEqual([...world.reasons.values()], ["NoClientTls", "NameReserved"]);
  assert.equal(world.store.hasRole("admin", "root"), true);
});

test("keys, prefixes and ranges give exactly their access, and new ones come before old ones go", () => {
  const world = enabled();
  world.role("app", {
    permissions: [
      { access: "Read", key: "/é" },
      { access: "Write", key: "/é" },
      { access: "Write", range: { from: "b", to: "d" } },
      { access: "Read", range: { from: "x" } },
    ],
  });
  assert.match(world.run().at(-1) ?? "", /^revoking \["\/app\/"/);
  const keys = ["/app/1", "/é", "/éa", "b", "cz", "d", "x", "ÿ"];
  const found = keys.map((key) => world.access("app", key));
  assert.deepEqual(found, ["", "rw", "", "w", "w", "", "r", "r"]);
  world.role("app", { permissions: [{ access: "Read", prefix: "" }] });
  world.run();
  assert.deepEqual(new Set(keys.map((key) => world.access("app", key))), new Set(["r"]));
  world.role("app", { permissions: [{ access: "Read", range: { from: "b", to: "a" } }] });
  assert.deepEqual([world.run(), world.reasons.get("EtcdRole app")], [[], "InvalidSpec"]);
});

test("narrowing the second of two ranges with the same start removes the wider access", () => {
  const world = enabled();
  for (const access of ["ReadWrite", "Read"] as const) {
    const permissions = [{ access: "Read", key: "/a" } as const, { access, prefix: "/a" }];
    world.role("app", { permissions });
    world.run();
  }
  assert.equal(world.access("app", "/ab"), "r");
});

test("only users that had a resource are deleted, and not while the list is unknown", () => {
  const world = enabled();
  world.change({ kind: "addUser", user: "by-hand", password: "x" });
  world.user("kept", { deletionPolicy: "Retain" });
  world.user("twin", { name: "app" });
  world.run();
  assert.equal(world.reasons.get("EtcdUser twin"), "NameConflict");
  assert.equal(world.access("app", "/app/1"), "rw");
  world.users.clear();
  world.roles.clear();
  world.override = { listProblem: { reason: "DefinitionOutdated", message: "" } };
  assert.deepEqual(world.run(), []);
  world.override = {};
  world.isDown = true;
  assert.deepEqual(world.run(), []);
  world.isDown = false;
  assert.deepEqual(world.run(), ['deleting user "app"', 'deleting role "app"']);
  assert.deepEqual(world.store.userNames(), ["by-hand", "kept", "root"]);
  assert.deepEqual([world.status.users, world.status.roles], [undefined, undefined]);
});

test("a password is stored before it is set, and a bad one creates no user", () => {
  const world = enabled();
  world.user("made", { authentication: password });
  assert.deepEqual(world.run(), [
    "writing Secret made-credentials with a new certificate",
    'creating user "made"',
  ]);
  assert.equal(world.login("made", world.field("made-credentials", "password")), "accepted");
  world.user("given", { authentication: { ...password, passwordSecretRef: { name: "word" } } });
  assert.deepEqual([world.run(), world.reasons.get("EtcdUser given")], [[], "PasswordMissing"]);
  world.putSecret("word", { password: "é".repeat(37) });
  assert.deepEqual([world.run(), world.reasons.get("EtcdUser given")], [[], "PasswordInvalid"]);
  world.putSecret("word", { password: "secret\n" });
  world.run();
  assert.equal(world.login("given", "secret"), "accepted");
  world.secrets.delete("word");
  assert.deepEqual(world.run(), []);
});

test("a user without a password is created again only while authentication is off", () => {
  const world = enabled();
  world.change({ kind: "addUser", user: "old", password: undefined });
  world.user("old", { authentication: password, roles: ["app"] });
  assert.ok(!world.run().includes('deleting user "old"'));
  assert.equal(world.reasons.get("EtcdUser old"), "PasswordNotAllowed");
  world.edit({ enabled: false });
  world.run();
  assert.equal(world.login("old", world.field("old-credentials", "password")), "accepted");
  assert.equal(world.store.hasRole("old", "app"), true);
});

test("after a restore of data without users, an unknown name does not keep the cluster open", () => {
  const world = enabled();
  world.connects("stranger");
  world.store = emptyStore();
  assert.equal(world.run().at(-1), "enabling authentication");
  assert.equal(world.access("app", "/app/1"), "rw");
});

test("a cluster takes 256 roles, and the newest one is refused", () => {
  const world = new AuthWorld();
  for (let i = 0; i <= 256; i++) world.role(`r${i}`);
  assert.equal(world.run().length, 256);
  assert.equal(world.reasons.get("EtcdRole r256"), "TooMany");
});

test("a paused cluster and a foreign Secret are not changed", () => {
  const world = enabled();
  world.putSecret("new-credentials", { password: "other" });
  world.user("new", { authentication: password });
  world.user("later");
  world.edit({ enabled: false }, true);
  assert.deepEqual(world.run(), []);
  assert.equal(world.reasons.get("EtcdUser new"), "SecretConflict");
  assert.equal(world.reasons.get("EtcdUser later"), "ClusterPaused");
});

test("a certificate is renewed while the members are down, and follows them to a new CA", () => {
  const world = enabled();
  const cert = () => world.field("app-credentials", "tls.crt");
  assert.equal(readCertificate(cert()).commonName, "app");
  world.isDown = true;
  world.nowMs += 1439 * hourMs;
  assert.deepEqual(world.run(), []);
  world.nowMs += hourMs;
  assert.deepEqual(world.run(), ["writing Secret app-credentials with a new certificate"]);

  const next = world.newAuthority();
  const both = next.cert + world.field("a-ca", "tls.crt");
  world.putSecret("a-ca", world.files(next, both));
  world.putSecret("a-client", { "ca.crt": both });
  assert.deepEqual(world.run(), ["writing Secret app-credentials"]);
  assert.equal(world.field("app-credentials", "ca.crt"), both);
  world.putSecret("a-server", world.files(world.issue(next, "a-server"), both));
  world.run();
  assert.ok(isIssuedBy(cert(), next.cert));
});

test("a certificate stays until the members use the CA that has replaced theirs", () => {
  const world = enabled();
  const kept = world.newAuthority();
  world.putSecret("a-ca", world.files(kept, ""));
  assert.deepEqual(world.run(), []);
  world.putSecret("a-server", world.files(world.issue(kept, "a-server"), kept.cert));
  world.run();
  assert.ok(isIssuedBy(world.field("app-credentials", "tls.crt"), kept.cert));
});

test("a renewal waits while the members may not trust the new CA yet", () => {
  const world = enabled();
  const next = world.newAuthority();
  world.putSecret("a-ca", world.files(next, next.cert + world.field("a-ca", "tls.crt")));
  world.nowMs += 1799 * hourMs;
  assert.deepEqual(world.run(), []);
  world.nowMs += hourMs;
  assert.deepEqual(world.run(), ["writing Secret app-credentials with a new certificate"]);
});

test("with given Secrets, a user brings its own certificate", () => {
  const world = new AuthWorld("Secret");
  world.user("app");
  world.run();
  assert.equal(world.reasons.get("EtcdUser app"), "NoIssuer");
  world.user("app", { authentication: { type: "ExternalCertificate" } });
  world.run();
  const keys = Object.keys(world.secrets.get("app-credentials")?.data ?? {});
  assert.deepEqual(keys, ["endpoints", "username", "ca.crt"]);
});

test("kubectl quoin users shows what blocks, and prints a certificate's name as text", () => {
  const world = new AuthWorld();
  world.role("app", { permissions: [{ access: "Read", prefix: "" }] });
  world.connects("a\u001b[2J\u009b");
  world.edit({ enabled: true });
  world.run();
  const text = describeUsers(world.cluster, [], [...world.roles.values()], world.nowMs);
  assert.match(text, /^Authentication is disabled \(spec.auth.enabled is true\)\n +ClientsWithout/);
  assert.match(text, /app +Read prefix ""/);
  assert.match(text, /"a\\u001b\[2J\\u\{9b\}" +2030-01-01T00:00:00Z +missing/);
  assert.doesNotMatch(text.replaceAll("\n", ""), /\p{C}/u);
});

test("a user's Secret follows spec.secretTemplate, and keeps its certificate", () => {
  const world = enabled();
  const certificate = world.field("app-credentials", "tls.crt");
  const mark = () => world.secrets.get("app-credentials")?.metadata.annotations?.["reflect"];
  world.user("app", { roles: ["app"], secretTemplate: { annotations: { reflect: "true" } } });
  assert.deepEqual([world.run(), mark()], [["writing Secret app-credentials"], "true"]);
  world.user("app", { roles: ["app"] });
  assert.deepEqual([world.run(), mark()], [["writing Secret app-credentials"], undefined]);
  assert.equal(world.field("app-credentials", "tls.crt"), certificate);
});

test("the status and the plugin name the users that have no EtcdUser", () => {
  const world = enabled();
  world.change({ kind: "addUser", user: "leaver", password: undefined });
  world.run();
  assert.deepEqual(world.status.usersWithoutResource, ["leaver"]);
  assert.match(describeUsers(world.cluster, [], [], world.nowMs), /leaver .* no EtcdUser/);
});

test("a new EtcdBackup has the password read again before its Job logs in", () => {
  const controller = new AuthController({} as never, {} as never);
  assert.deepEqual(controller.concerns(backup()), ["demo"]);
  assert.deepEqual(controller.concerns(backup(), backup()), []);
});

test("a restore's token is reported only after the restored data has the present users", () => {
  const world = enabled();
  const transition = { kind: "Restore", phase: "Growing", token: "t2" } as const;
  const rest = { request: "ns/r/1", seed: "a", phases: [] };
  const status = { ...world.cluster.status, transition: { ...transition, ...rest } };
  world.cluster = { ...world.cluster, status };
  world.user("late", { roles: ["app"] });
  assert.equal(planAuth(world.observe()).status?.appliedToken, undefined);
  world.run();
  assert.equal(world.status.appliedToken, "t2");
});

test("a restore brings back no user or role that the operator has deleted, and keeps all others", () => {
  const names = ["a", "b", "c"];
  let deletedAgain = 0;
  for (let seed = 1; seed <= 60; seed++) {
    let x = seed;
    const below = (n: number): number => {
      x = (x * 48_271) % 2_147_483_647;
      return (x >> 4) % n;
    };
    const world = new AuthWorld("Disabled");
    const kind = seed % 3 === 0 ? "role" : "user";
    const resources = kind === "role" ? world.roles : world.users;
    const stored = () => (kind === "role" ? world.store.roleNames() : world.store.userNames());
    const add = (name: string) =>
      world.change(
        kind === "role"
          ? { kind: "addRole", role: name }
          : { kind: "addUser", user: name, password: "x" },
      );
    const define = (name: string, deletionPolicy: "Delete" | "Retain") =>
      kind === "role"
        ? world.role(name, { deletionPolicy })
        : world.user(name, { deletionPolicy, authentication: password });
    /** The names whose last owner was a resource that has been deleted. */
    const withdrawn = new Set<string>();
    const backups: string[][] = [[]];
    for (let round = 0; round < 40; round++) {
      const name = names[below(names.length)] ?? "";
      const what = below(6);
      let expected = stored();
      if (what === 0) {
        define(name, below(3) === 0 ? "Retain" : "Delete");
        withdrawn.delete(name);
      } else if (what < 3 && resources.has(name)) {
        if (resources.get(name)?.spec.deletionPolicy === "Delete") withdrawn.add(name);
        resources.delete(name);
      } else if (what === 3 && below(3) === 0 && !expected.includes(name)) {
        add(name);
        expected = stored();
        withdrawn.delete(name);
      } else if (what === 4) backups.push(expected);
      else if (what === 5) {
        expected = backups[below(backups.length)] ?? [];
        world.store = emptyStore();
        expected.forEach(add);
        deletedAgain += expected.filter((it) => withdrawn.has(it)).length;
        const status = { ...world.cluster.status, clusterToken: `t${round}` };
        world.cluster = { ...world.cluster, status };
      }
      // The operator may first find no member, or be unable to list the resources.
      world.isDown = below(4) === 0;
      if (below(4) === 0) {
        const listProblem = { reason: "DefinitionOutdated", message: "" } as const;
        world.override = { users: [], roles: [], listProblem };
      }
      world.run();
      Object.assign(world, { isDown: false, override: {} });
      world.run();
      const kept = [...expected.filter((it) => !withdrawn.has(it)), ...resources.keys()];
      assert.deepEqual(stored(), [...new Set(kept)].sort(), `seed ${seed}, round ${round}`);
    }
  }
  assert.ok(deletedAgain > 20, `${deletedAgain} names were deleted again`);
});

test("the oldest deleted name makes room, and a promoted standby keeps the other side's users", () => {
  const world = enabled();
  const users = Array.from({ length: deletedMax }, (_, at) => `u${at}`);
  const change = (status: object): void => {
    world.cluster = { ...world.cluster, status: { ...world.cluster.status, ...status } };
  };
  change({ auth: { ...world.status, deleted: { token: "t", users } } });
  world.users.delete("app");
  world.run();
  assert.deepEqual(world.status.deleted?.users, [...users.slice(1), "app"]);
  world.change({ kind: "addUser", user: "app", password: "of the other side" });
  const transition = { kind: "Restore", phase: "Completed", token: "t2", restore: { standby: {} } };
  change({ clusterToken: "t2", transition });
  assert.deepEqual(world.run(), []);
  assert.deepEqual(world.status.deleted, { token: "t2", users: users.slice(1) });
});
