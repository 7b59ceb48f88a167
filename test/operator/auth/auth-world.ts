// A cluster for the plan of users and roles. Its members are the server's own AuthStore.

import assert from "node:assert/strict";
import { AuthStore } from "../../../src/core/auth/index.ts";
import { fromLatin1, toLatin1 } from "../../../src/lib/bytes/bytes.ts";
import { describeStep } from "../../../src/operator/auth/act.ts";
import { encodeFields, passwordOf } from "../../../src/operator/auth/objects.ts";
import type { AuthStep, ObservedAuth } from "../../../src/operator/auth/plan/types.ts";
import { textOf } from "../../../src/operator/cluster/observe/index.ts";
import type { AuthChange, AuthPage, LoginResult } from "../../../src/operator/etcd/index.ts";
import {
  type AuthSpec,
  apiVersion,
  type EtcdCluster,
  type EtcdRole,
  type EtcdUser,
  nameInCluster,
  type Secret,
  type TlsMode,
} from "../../../src/operator/types/index.ts";
import { type Issued, issueLeaf, makeAuthority } from "../../../src/pki/index.ts";
import { planAuth } from "../status/checked-plans.ts";

export const hourMs = 3_600_000;
const accesses = ["READ", "WRITE", "READWRITE"] as const;
const ignore = (): void => undefined;

export const emptyStore = (): AuthStore => {
  const store = new AuthStore(new Proxy({}, { get: () => ignore }) as never);
  store.restore({ users: [], roles: [], enabled: false, revision: 0 });
  return store;
};

export class AuthWorld {
  nowMs = Date.parse("2030-01-01T00:00:00Z");
  cluster: EtcdCluster;
  store = emptyStore();
  readonly users = new Map<string, EtcdUser>();
  readonly roles = new Map<string, EtcdRole>();
  readonly secrets = new Map<string, Secret>();
  /** The last reported reason, by "Kind name". */
  readonly reasons = new Map<string, string>();
  names: NonNullable<AuthPage["names"]>;
  /** Replaces parts of every observation. */
  override: Partial<ObservedAuth> = {};
  isDown = false;
  #made = 0;

  constructor(client: TlsMode = "Operator") {
    const status = { clusterToken: "t", bootstrapped: true, tls: { client, peer: client } };
    const spec = { replicas: 1, storage: { size: "1Gi" } };
    this.cluster = { ...this.#object("EtcdCluster", "a"), spec, status };
    const anonymous = client === "Disabled";
    this.names = { recordedSeconds: 60, complete: true, anonymous, clients: [] };
    const authority = this.newAuthority();
    this.putSecret("a-ca", this.files(authority, authority.cert));
    for (const name of ["a-server", "a-client"]) {
      this.putSecret(name, this.files(this.issue(authority, name), authority.cert));
    }
  }

  #object(kind: string, name: string) {
    const creationTimestamp = new Date(this.nowMs + this.#made++).toISOString();
    const metadata = { name, namespace: "n", uid: `${kind}-${name}`, creationTimestamp };
    return { apiVersion, kind, metadata };
  }

  newAuthority(): Issued {
    return makeAuthority({ ...this.#validity(87_600 * hourMs), commonName: `ca ${this.#made++}` });
  }

  issue(authority: Issued, commonName: string, ms = 2160 * hourMs): Issued {
    const order = { commonName, hosts: [], usages: ["client"] as const };
    return issueLeaf(authority, { ...this.#validity(ms), ...order });
  }

  #validity(ms: number) {
    return { notBefore: new Date(this.nowMs), notAfter: new Date(this.nowMs + ms) };
  }

  files({ cert, key }: Issued, trusted: string): Record<string, string> {
    return { "tls.crt": cert, "tls.key": key, "ca.crt": trusted };
  }

  putSecret(name: string, fields: Record<string, string>): void {
    const data = { ...this.secrets.get(name)?.data, ...encodeFields(fields) };
    this.secrets.set(name, { ...this.#object("Secret", name), data });
  }

  field(secret: string, key: string): string {
    return textOf(this.secrets.get(secret), key);
  }

  user(name: string, spec: Partial<EtcdUser["spec"]> = {}): void {
    const object = this.users.get(name) ?? this.#object("EtcdUser", name);
    this.users.set(name, { ...object, spec: { clusterRef: { name: "a" }, ...spec } });
  }

  role(name: string, spec: Partial<EtcdRole["spec"]> = {}): void {
    const object = this.roles.get(name) ?? this.#object("EtcdRole", name);
    this.roles.set(name, { ...object, spec: { clusterRef: { name: "a" }, ...spec } });
  }

  edit(auth: AuthSpec, paused = false): void {
    const { spec } = this.cluster;
    this.cluster = { ...this.cluster, spec: { ...spec, paused, auth: { ...spec.auth, ...auth } } };
  }

  connects(...names: string[]): void {
    const clients = names.map((name) => ({ name, idleSeconds: 0, gateway: false }));
    this.names = { ...this.names, clients };
  }

  get status() {
    return this.cluster.status?.auth ?? {};
  }

  /** Runs reconciles until no step is left, and returns the steps. */
  run(): string[] {
    const taken: string[] = [];
    for (let reconciles = 0; reconciles < 10; reconciles++) {
      const { status: auth, tasks } = planAuth(this.observe());
      const status = { ...this.cluster.status, ...(auth ? { auth } : {}) };
      this.cluster = { ...this.cluster, status };
      for (const { subject, summary } of tasks) {
        if (summary) this.reasons.set(`${subject.kind} ${subject.metadata.name}`, summary.reason);
      }
      const steps = tasks.flatMap((task) => task.steps);
      if (steps.length === 0) return taken;
      for (const step of steps) this.#take(step);
      taken.push(...steps.map(describeStep));
    }
    assert.fail(`the plan does not settle: ${taken.slice(-5)}`);
  }

  observe(): ObservedAuth {
    const { store, secrets } = this;
    const { enabled, revision } = store;
    const users = [...this.users.values()];
    const secret = this.cluster.spec.auth?.secretRef?.name;
    const user = secret && {
      name: this.field(secret, "username"),
      password: this.field(secret, "password"),
    };
    const all = users.map((it) => ({ name: nameInCluster(it), password: passwordOf(it, secrets) }));
    const logins = [...all, ...(user ? [user] : [])].filter((it) => it.password !== "");
    const grants = (role: string) =>
      (store.rolePermissions(role) ?? []).map((p) => ({
        access: accesses[p.permType] ?? "READ",
        key: toLatin1(p.key),
        end: toLatin1(p.rangeEnd),
      }));
    const stored = {
      enabled,
      revision,
      users: new Map(store.userNames().map((name) => [name, store.user(name)?.roles ?? []])),
      roles: new Map(store.roleNames().map((name) => [name, grants(name)])),
    };
    const isPlain = this.cluster.status?.tls?.client === "Disabled";
    return {
      cluster: this.cluster,
      nowMs: this.nowMs,
      passwordSeed: `seed ${this.#made++}`,
      users,
      roles: [...this.roles.values()],
      secrets: new Map(secrets),
      mayReadSecrets: true,
      certificates: new Map(),
      backupsWithoutLogin: [],
      operator: { ...(user ? { user } : {}), ...(isPlain ? {} : { certificateName: "root" }) },
      authPages: new Map([
        ["a-1", this.isDown ? undefined : { enabled, revision, names: this.names }],
      ]),
      ...(this.isDown ? {} : { stored }),
      logins: new Map(logins.map(({ name, password }) => [name, this.login(name, password)])),
      ...this.override,
    };
  }

  login(name: string, password: string): LoginResult {
    const user = this.store.user(name);
    if (user?.options?.noPassword && this.store.enabled) return "noPassword";
    return user !== undefined && toLatin1(user.password) === password ? "accepted" : "refused";
  }

  #take(step: AuthStep): void {
    assert.ok(step.kind !== "applyCertificate");
    if (step.kind !== "writeSecret") {
      assert.equal(this.change(step), undefined, describeStep(step));
      return;
    }
    const { object, issue } = step;
    const cert = textOf(issue?.authority, "tls.crt");
    const key = textOf(issue?.authority, "tls.key");
    const pair = issue && this.issue({ cert, key }, issue.commonName, issue.durationMs);
    const files = pair && encodeFields({ "tls.crt": pair.cert, "tls.key": pair.key });
    this.secrets.set(object.metadata.name, { ...object, data: { ...object.data, ...files } });
  }

  /** Returns the store's error. The store holds passwords in place of their hashes. */
  change(c: AuthChange): unknown {
    const { store } = this;
    switch (c.kind) {
      case "enable":
        return store.enable();
      case "disable":
        return store.disable();
      case "addRole":
        return store.roleAdd(c.role);
      case "deleteRole":
        return store.roleDelete(c.role);
      case "grant":
        return store.roleGrantPermission(c.role, {
          permType: accesses.indexOf(c.grant.access) as 0 | 1 | 2,
          key: fromLatin1(c.grant.key),
          rangeEnd: fromLatin1(c.grant.end),
        });
      case "revoke":
        return store.roleRevokePermission(c.role, fromLatin1(c.grant.key), fromLatin1(c.grant.end));
      case "addUser":
        return store.userAdd(c.user, fromLatin1(c.password ?? ""), { noPassword: !c.password });
      case "setPassword":
        return store.userChangePassword(c.user, fromLatin1(c.password));
      case "deleteUser":
        return store.userDelete(c.user);
      case "grantRole":
        return store.userGrantRole(c.user, c.role);
      case "revokeRole":
        return store.userRevokeRole(c.user, c.role);
    }
  }

  /** "r", "w", "rw" or "". */
  access(username: string, key: string): string {
    const who = { username, revision: this.store.revision };
    const range = [Buffer.from(key), Buffer.alloc(0)] as const;
    const read = this.store.checkRead(who, ...range) === undefined ? "r" : "";
    return read + (this.store.checkWrite(who, ...range) === undefined ? "w" : "");
  }
}
