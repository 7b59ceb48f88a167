// Tests the flags of --untrusted-namespaces, and its issuers. test/kube has its imports and Services.

import assert from "node:assert/strict";
import { test } from "node:test";
import { planUserSecret } from "../../../src/operator/auth/plan/user-secret.ts";
import type { Observed } from "../../../src/operator/cluster/observe/index.ts";
import { parseOptions } from "../../../src/operator/options.ts";
import {
  type Confinement,
  conditionOf,
  type IssuerRef,
  importGrant,
  isListed,
  issuerGrant,
  mayUse,
} from "../../../src/operator/types/index.ts";
import { AuthWorld } from "../auth/auth-world.ts";
import { harm, votersOf } from "../recovery/losses.ts";
import { run } from "../story.ts";
import { World } from "../world.ts";

const confined = (...flags: string[]): Confinement | undefined =>
  parseOptions(flags, {}).confinement;

const company = { kind: "ClusterIssuer", name: "company" };
const tlsFrom = (issuerRef: IssuerRef) => ({ client: { mode: "CertManager", issuerRef } }) as const;

class ConfinedWorld extends World {
  confinement = confined();

  constructor(issuer: IssuerRef) {
    super("a", { replicas: 3, storage: { size: "1Gi" }, tls: tlsFrom(issuer) });
  }

  /** Makes the status that of an operator which recorded no grants. */
  dropGrants(): void {
    const { grants: _, ...status } = this.cluster.status ?? {};
    this.cluster = { ...this.cluster, status };
  }

  override observe(): Observed {
    return { ...super.observe(), confinement: this.confinement };
  }

  /** Runs the operator, and returns condition Degraded. */
  outcome(): string {
    run(this, [], 400);
    const { reason, message } = conditionOf(this.cluster, "Degraded") ?? {};
    return `${reason}: ${message}`;
  }

  orders(): unknown[] {
    return [...(this.observe().tls?.certificates.values() ?? [])].map(({ spec }) => spec);
  }
}

test("a bad list is refused, and so is a list without the setting", () => {
  assert.throws(() => confined("--allowed-service-types=nodeport"), /NodePort.*"nodeport"/);
  assert.throws(() => confined("--allowed-cluster-issuers=a,*"), /--allowed-cluster-issuers.*"\*"/);
  assert.throws(
    () => confined("--allowed-import-hosts=a:2379"),
    /--allowed-import-hosts.*"a:2379"/,
  );
  const off = "--untrusted-namespaces=false";
  assert.throws(() => confined(off, "--allowed-cluster-issuers=a"), /--untrusted-namespaces/);
  assert.equal(confined(off), undefined);
});

test("an issuer is allowed by its kind, group and name together", () => {
  const confinement = confined("--allowed-cluster-issuers=company,Vault.example.com/v");
  const external = { kind: "Vault", group: "example.com", name: "v" };
  const isAllowed = (issuer: IssuerRef): boolean => {
    const grant = issuerGrant("client", issuer);
    return grant === undefined || isListed(confinement, grant);
  };
  for (const issuer of [{ name: "any" }, company, external]) assert.ok(isAllowed(issuer));
  for (const issuer of [
    { ...company, name: "v" },
    { ...company, name: "Vault.example.com/v" },
    { ...company, group: "example.com" },
    { ...external, name: "company" },
    { ...external, kind: "Issuer" },
  ])
    assert.ok(!isAllowed(issuer), JSON.stringify(issuer));
});

test("a new cluster orders nothing until its issuer is listed", () => {
  const world = new ConfinedWorld(company);
  assert.match(world.outcome(), /^CertificateUnusable.*company.*--allowed-cluster-issuers/s);
  assert.deepEqual(world.orders(), []);
  world.confinement = confined("--allowed-cluster-issuers=company");
  assert.match(world.outcome(), /^AsExpected/);
  assert.equal(votersOf(world).length, 3);
});

test("a cluster cannot switch to an issuer that is not listed", () => {
  const world = new ConfinedWorld({ name: "own" });
  assert.match(world.outcome(), /^AsExpected/);
  const before = world.orders();
  world.edit({ tls: tlsFrom(company) });
  assert.match(world.outcome(), /^TLSSwitchBlocked.*--allowed-cluster-issuers/s);
  assert.deepEqual(world.orders(), before);
});

test("an import's host is allowed however its address is written", () => {
  const confinement = confined("--allowed-import-hosts=Etcd.example.,2001:DB8:0::1");
  for (const url of [
    "http://etcd.example:2379",
    "http://etcd.example.:1",
    "https://[2001:db8::1]:1",
  ])
    assert.ok(isListed(confinement, importGrant(url)), url);
  assert.ok(!isListed(confinement, importGrant("http://a.etcd.example:2379")));
});

/** A cluster that got its ClusterIssuer from an operator which allowed all. */
function existingCluster(isOfOlderOperator: boolean): ConfinedWorld {
  const world = new ConfinedWorld(company);
  world.confinement = undefined;
  assert.match(world.outcome(), /^AsExpected/);
  if (isOfOlderOperator) world.dropGrants();
  world.confinement = confined();
  return world;
}

for (const isOfOlderOperator of [true, false]) {
  const event = isOfOlderOperator ? "an upgrade" : "a change of the flags";
  test(`after ${event} a cluster keeps its issuer, and warns until it is listed`, () => {
    const world = existingCluster(isOfOlderOperator);
    assert.match(world.outcome(), /^ManifestNotAllowed.*company.*allowedClusterIssuers/s);
    assert.equal(conditionOf(world.cluster, "Ready")?.status, "True");
    const [lost = ""] = votersOf(world);
    world.edit({ tls: { client: { ...tlsFrom(company).client, extraHosts: ["other.example"] } } });
    harm(world, lost, "volume-gone");
    assert.match(world.outcome(), /^ManifestNotAllowed/);
    assert.equal(votersOf(world).filter((it) => it !== lost).length, 3);
    assert.match(JSON.stringify(world.orders()), /other\.example/);
    world.confinement = confined("--allowed-cluster-issuers=company");
    assert.match(world.outcome(), /^AsExpected/);
  });
}

test("a kept issuer serves no other port, and is gone once the cluster has left it", () => {
  const world = existingCluster(true);
  const { client } = tlsFrom(company);
  world.edit({ tls: { client, peer: client } });
  assert.match(world.outcome(), /^TLSSwitchBlocked.*tls\.peer\.issuerRef/s);
  const own = { ...tlsFrom({ name: "own" }).client, issuerOverlap: "0s" };
  world.edit({ tls: { client: own, peer: { mode: "Disabled" } } });
  assert.match(world.outcome(), /^AsExpected/);
  assert.deepEqual(world.cluster.status?.grants, []);
  world.edit({ tls: { client: { ...client, extraHosts: ["other.example"] } } });
  assert.match(world.outcome(), /^TLSSwitchBlocked/);
});

test("what an older operator has refused stays refused", () => {
  const waiting = new ConfinedWorld(company);
  const switching = new ConfinedWorld({ name: "own" });
  switching.outcome();
  switching.edit({ tls: tlsFrom(company) });
  for (const world of [waiting, switching]) {
    const refusal = world.outcome();
    world.dropGrants();
    assert.equal(world.outcome(), refusal);
    assert.deepEqual(world.cluster.status?.grants, []);
  }
});

test("Certificates prove nothing once status has a list of grants", () => {
  const world = existingCluster(false);
  world.cluster = { ...world.cluster, status: { ...world.cluster.status, grants: [] } };
  const before = world.orders();
  world.edit({ tls: { client: { ...tlsFrom(company).client, extraHosts: ["other.example"] } } });
  assert.match(world.outcome(), /^CertificateUnusable.*allowedClusterIssuers/s);
  assert.deepEqual([world.orders(), world.cluster.status?.grants], [before, []]);
  assert.ok(!mayUse(confined(), {}, importGrant("http://a:1"), true), "a new cluster");
});

test("a user gets no Certificate from an issuer that is neither listed nor kept", () => {
  const world = new AuthWorld("CertManager");
  world.cluster = { ...world.cluster, spec: { ...world.cluster.spec, tls: tlsFrom(company) } };
  world.user("shop");
  const planned = (confinement?: Confinement): unknown[] => {
    const plan = planUserSecret(world.users.get("shop")!, { ...world.observe(), confinement });
    return [plan.problem?.reason, ...plan.steps.map(({ kind }) => kind)];
  };
  assert.deepEqual(planned(), [undefined, "applyCertificate"]);
  assert.deepEqual(planned(confined()), ["NoIssuer"]);
  const kept = existingCluster(true);
  kept.outcome();
  const grants = kept.cluster.status?.grants ?? [];
  world.cluster = { ...world.cluster, status: { ...world.cluster.status, grants } };
  assert.deepEqual(planned(confined()), [undefined, "applyCertificate"]);
});
