// Tests that each check of `kubectl quoin switchover` finds its problem, and says what to do.

import assert from "node:assert/strict";
import { test } from "node:test";
import { generateX25519Identity, identityToRecipient } from "age-encryption";
import { authority } from "../../../rigs/tls/certificates.ts";
import { secret } from "../import/namespace.ts";
import { certificate, Sites } from "./sites.ts";

const line = "switchover orders --to=dr/orders --apply";
const identity = await generateX25519Identity();
const recipients = [await identityToRecipient(identity)];
const schedule = ["EtcdBackupSchedule", "all"] as const;
const otherCa = authority("other");

const problems: [check: string, advice: RegExp, spoil: (sites: Sites) => void][] = [
  ["standby", /make dr\/orders follow/, ({ shop }) => shop.remove(...schedule)],
  ["standby", /follows history h9/, ({ shop }) => shop.setArchive({ history: "h9" })],
  ["standby", /no access/, ({ dr }) => dr.setStatus({ standby: { problem: "no access" } })],
  ["standby", /lost.* promote/, (sites) => sites.show(sites.shop, "QuorumLost")],
  [
    "standby",
    /could not serve: no place/,
    ({ dr }) => dr.setStatus({ problems: [{ reason: "StandbyLacksRoom", message: "no place" }] }),
  ],
  [
    "standby",
    /fills the standby's quota.*\n {24}- .*size to 21Gi/,
    ({ shop }) => shop.setStatus({ quota: { usedBytes: 3 * 2 ** 30 } }),
  ],
  ["lag", /10m behind/, ({ dr }) => dr.setStatus({ standby: { lagSeconds: 600 } })],
  ["lag", /does not see/, ({ dr }) => dr.setStatus({ standby: { source: "Silent" } })],
  [
    "keys",
    /add a private key .* to Secret key-dr/,
    ({ shop }) => shop.edit(...schedule, { spec: { encryption: { recipients } } }),
  ],
  ["archive", /give dr\/orders an EtcdBackupSchedule/, ({ dr }) => dr.remove(...schedule)],
  [
    "way-back",
    /add a private key .* to Secret key-shop/,
    ({ dr }) => dr.edit(...schedule, { spec: { encryption: { recipients } } }),
  ],
  [
    "way-back",
    /s3:\/\/c\b.*no Secret s3-dr .*shop/,
    ({ dr }) => dr.edit(...schedule, { spec: { destination: { s3: { bucket: "c" } } } }),
  ],
  ["users", /spec.auth .* differ in enabled/, ({ dr }) => dr.setSpec({ auth: null })],
  ["users", /apply EtcdRole app .*\bdr/, ({ dr }) => dr.remove("EtcdRole", "app")],
  ["users", /delete EtcdUser app .*\bdr/, ({ shop }) => shop.remove("EtcdUser", "app")],
  ["users", /differ in roles/, ({ dr }) => dr.edit("EtcdUser", "app", { spec: { roles: [] } })],
  [
    "users",
    /differ .*password.*Secret/,
    ({ dr }) => dr.put(secret("app-password", { password: "hunter3" })),
  ],
  ["certificates", /client TLS.* shop\/orders/, ({ dr }) => dr.setStatus({ tls: null })],
  [
    "certificates",
    /orders-client, app-credentials would not trust.*would refuse.*one client CA/s,
    ({ dr }) => dr.put(secret("orders-server", certificate(otherCa))),
  ],
  [
    "certificates",
    /refuse .*Secret app-credentials/,
    ({ shop }) => {
      const mixed = { ...certificate(otherCa), "ca.crt": certificate()["ca.crt"] ?? "" };
      shop.put(secret("app-credentials", mixed));
    },
  ],
  [
    "certificates",
    /add etcd.example to/,
    ({ dr }) => dr.put(secret("orders-server", certificate(undefined, ["other"]))),
  ],
  ["certificates", /allowPlaintext/, ({ shop }) => shop.setStatus({ plainClients: { count: 1 } })],
  [
    "versions",
    /shop\/orders runs Quoin 0.15.0: .*spec.version/,
    ({ shop }) => shop.setStatus({ members: [{ version: "0.17.0" }, { version: "0.15.0" }] }),
  ],
  ["versions", /dr\/orders runs Quoin 0.12.0/, ({ dr }) => dr.setStatus({ version: "0.12.0" })],
  ["versions", /unknown field "spec.handover"/, ({ shop }) => Object.assign(shop, { isOld: true })],
];

test("a failed check changes nothing, says what to do, and shows no secret", async () => {
  for (const [check, advice, spoil] of problems) {
    const sites = new Sites();
    spoil(sites);
    const { code, text } = await sites.quoin(line);
    assert.match(text, new RegExp(`FAILED +${check} .*--ignore=${check}`, "s"));
    assert.match(text, advice);
    assert.doesNotMatch(text, /hunter|AGE-SECRET/);
    assert.deepEqual([code, sites.writes], [1, []], text);
  }
});

test("--ignore accepts only the check that it names", async () => {
  const sites = new Sites();
  sites.dr.put(secret("orders-server", certificate(otherCa)));
  assert.equal((await sites.quoin(`${line} --ignore=users`)).code, 1);
  const { code, text } = await sites.quoin(`${line} --ignore=users --ignore=certificates`);
  assert.match(text, /ignored +certificates/);
  assert.equal(code, 0);
});

test("the way back uses the new cluster's names for a storage and a key that the old one lacks", async () => {
  const sites = new Sites();
  const destination = { s3: { bucket: "c", credentialsSecretRef: { name: "s3-dr" } } };
  sites.dr.edit(...schedule, { spec: { destination, encryption: { recipients } } });
  sites.shop.put(secret("s3-dr", {}), secret("key-dr", { identity: `# a comment\n${identity}\n` }));
  assert.equal((await sites.quoin(line)).code, 0);
  const { source, encryption } = sites.shop.cluster.spec.bootstrap?.restore ?? {};
  assert.deepEqual(source, { location: { ...destination, cluster: "dr/orders" } });
  assert.deepEqual(encryption, sites.dr.key);
});
