// FROM_ and TO_ before a variable of `quoin backup copy`.

import assert from "node:assert/strict";
import { test } from "node:test";
import { variablesOfCopy } from "../../../src/backup/storage/copy-variables.ts";
import type { DestinationOptions } from "../../../src/backup/storage/destination.ts";
import type { Variables } from "../../../src/backup/storage/kind.ts";
import { environment, fileWith, keysOf, request, type Sent, sent } from "./rig.ts";

const s3 = (host?: string): DestinationOptions => ({
  kind: "s3",
  bucket: "bkt",
  ...(host && { endpoint: `http://${host}` }),
});
const azure = (storageAccount: string): DestinationOptions => ({
  kind: "azure",
  storageAccount,
  container: "c",
});
const gcs: DestinationOptions = { kind: "gcs", bucket: "bkt" };
const folder: DestinationOptions = { kind: "directory", directory: "/b" };

/** What each storage sends: its URL, key, region and token. */
async function both(env: Variables, destination = s3(), to = s3(), isOperators = false) {
  const sides = await variablesOfCopy(env, { destination, to }, isOperators);
  const line = (it: Sent): string => Object.values(it).filter(Boolean).join(" ");
  return [line(await request(destination, sides.from)), line(await request(to, sides.to))];
}

const refused = (attempt: Promise<unknown>, message: RegExp): Promise<void> =>
  assert.rejects(attempt, { code: "InvalidConfig", message });

const near = {
  ...keysOf("near"),
  AWS_SESSION_TOKEN: "near-token",
  AWS_ENDPOINT_URL_S3: "http://near.test",
  AWS_REGION: "here",
};
const ofNear = "http://near.test/bkt near here near-token";
const farProfile = "[profile p]\nendpoint_url = http://far.test\nregion = there\n";

test("a storage's own keys, endpoint and region replace every form of the shared ones", async () => {
  const far = { TO_AWS_ENDPOINT_URL: "http://far.test", TO_AWS_DEFAULT_REGION: "there" };
  const env = environment({ ...near, ...far, ...keysOf("far", "TO_") });
  assert.deepEqual(await both(env), [ofNear, "http://far.test/bkt far there"]);
});

test("a storage's own profile gets nothing of the shared variables, on either side", async () => {
  const ofFar = "http://far.test/bkt p there";
  const sides = (name: string) => both(environment({ ...near, [name]: "p" }, farProfile));
  assert.deepEqual(await sides("TO_AWS_PROFILE"), [ofNear, ofFar]);
  assert.deepEqual(await sides("FROM_AWS_PROFILE"), [ofFar, ofNear]);
});

test("a profile without keys does not fall back on the other storage's", async (t) => {
  const warn = t.mock.method(console, "warn");
  const config = "[profile bare]\nendpoint_url = http://far.test\n";
  const env = environment({ ...near, TO_AWS_PROFILE: "bare" }, config);
  await assert.rejects(both(env), { code: "AccessDenied", message: /\[bare\]/ });
  assert.deepEqual([sent, warn.mock.callCount()], [[], 0]);
});

test("the shared profile does not reach a storage with its own keys and server", async () => {
  const env = environment({ AWS_PROFILE: "p", ...keysOf("own", "TO_") }, farProfile);
  assert.deepEqual(await both(env, s3(), s3("own.test")), [
    "http://far.test/bkt p there",
    "http://own.test/bkt own us-east-1",
  ]);
});

test("own keys beside a shared endpoint are refused, until their server is named", async () => {
  for (const [shared, config] of [
    [near, ""],
    [{ AWS_PROFILE: "p" }, farProfile],
    [{}, "[default]\nendpoint_url = http://near.test\n"],
  ] as const) {
    const env = environment({ ...shared, ...keysOf("own", "TO_") }, config);
    await refused(both(env), /TO_AWS_ACCESS_KEY_ID .* --to-s3-endpoint/);
    assert.match((await both(env, s3(), s3("own.test")))[1] ?? "", /^http:\/\/own.test\/bkt own /);
  }
});

test("two servers may share keys, but no session token", async () => {
  const shared = environment(keysOf("same"));
  assert.deepEqual(await both(shared, s3("a.test"), s3("b.test")), [
    "http://a.test/bkt same us-east-1",
    "http://b.test/bkt same us-east-1",
  ]);
  await refused(both(environment(near), s3(), s3("far.test")), /same session token/);
  assert.deepEqual(await both(environment(near)), [ofNear, ofNear]);
  const storages = { destination: s3(), to: s3("s3.eu-west-1.amazonaws.com") };
  await variablesOfCopy(environment({ ...near, AWS_ENDPOINT_URL_S3: "" }), storages, false);
});

test("a role is not assumed at the other storage's server", async () => {
  const role = "[profile r]\nrole_arn = arn:aws:iam::1:role/r\nsource_profile = p\n";
  const variables = { ...keysOf("near"), TO_AWS_PROFILE: "r" };
  const env = environment({ ...variables, AWS_ENDPOINT_URL: "http://near.test" }, role);
  await refused(both(env), /token service, and AWS_ENDPOINT_URL .* --s3-endpoint/);

  // As the message advises. The proxy then refuses the request to AWS.
  assert.deepEqual(await both(environment(variables, role), s3("near.test")), [
    "http://near.test/bkt near us-east-1",
    "sts.us-east-1.amazonaws.com:443",
  ]);
});

test("a prefixed variable that cannot take effect is refused by name", async () => {
  for (const [name, value, to] of [
    ["TO_AWS_ENDPOINT", "http://far.test", s3()],
    ["TO_AWS_ENDPOINT_URL", "", s3()],
    ["TO_AWS_PROFILE", "", s3()],
    ["FROM_AWS_CONFIG_FILE", "/config", s3()],
    ["TO_AWS_ROLE_ARN", "role", s3()],
    ["TO_SSL_CERT_FILE", "/ca", gcs],
    ["TO_AWS_ACCESS_KEY_ID", "id", gcs],
    ["TO_AZURE_STORAGE_CONNECTION_STRING", "text", azure("one")],
    ["TO_HTTPS_PROXY", "proxy.test", folder],
  ] as const) {
    const env = environment({ [name]: value });
    await refused(variablesOfCopy(env, { destination: s3(), to }, false), new RegExp(`^${name} `));
  }
  const half = environment({ ...near, TO_AWS_SECRET_ACCESS_KEY: "fake" });
  await refused(both(half), /^TO_AWS_ACCESS_KEY_ID is missing/);
  const otherHalf = environment({ ...near, TO_AWS_ACCESS_KEY_ID: "id" });
  await refused(both(otherHalf), /^TO_AWS_SECRET_ACCESS_KEY is missing/);
  assert.deepEqual(await both(environment({ ...near, TO_ADDRESS: "ops" })), [ofNear, ofNear]);
});

test("the operator's Job takes Secrets with further keys, beside the Job's own variables", async () => {
  const secret = { ...keysOf("far", "TO_"), TO_AWS_BUCKET: "b", TO_AZURE_STORAGE_KEY: "k" };
  assert.deepEqual(await both(environment({ ...near, ...secret }), s3(), s3(), true), [
    ofNear,
    "http://near.test/bkt far here",
  ]);
  const identity = { TO_AWS_WEB_IDENTITY_TOKEN_FILE: fileWith("token") };
  await refused(both(environment(identity), s3(), s3(), true), /^TO_AWS_WEB_IDENTITY/);
});

const second = async (env: Variables, destination: DestinationOptions, to = destination) =>
  (await variablesOfCopy(env, { destination, to }, false)).to;

test("own credentials of Google or Azure replace the shared ones of another form", async () => {
  const google = { GOOGLE_CREDENTIALS: "first", TO_GOOGLE_APPLICATION_CREDENTIALS: "/second" };
  assert.deepEqual(await second(google, gcs), { GOOGLE_APPLICATION_CREDENTIALS: "/second" });

  const one = azure("one");
  const two = azure("two");
  const shared = { AZURE_STORAGE_KEY: "first", AZURE_CLIENT_SECRET: "first", AZURE_TENANT_ID: "t" };
  for (const name of ["AZURE_STORAGE_SAS_TOKEN", "AZURE_CLIENT_ID", "AZURE_CLIENT_SECRET"]) {
    const env = { ...shared, [`TO_${name}`]: "second" };
    assert.deepEqual(await second(env, one, two), { AZURE_TENANT_ID: "t", [name]: "second" });
  }
});

test("one account's key or signature is not sent to another account of Azure", async () => {
  for (const name of ["AZURE_STORAGE_KEY", "AZURE_STORAGE_SAS_TOKEN"]) {
    const env = { [name]: "first" };
    await refused(second(env, azure("one"), azure("two")), new RegExp(`into TO_${name}`));
    assert.deepEqual(await second(env, azure("one")), env);
    const own = await second({ ...env, [`TO_${name}`]: "second" }, azure("one"), azure("two"));
    assert.deepEqual(own, { [name]: "second" });
  }
});

test("a storage's own proxy replaces the shared one in either case", async () => {
  const env = { https_proxy: "first", NO_PROXY: "a", TO_HTTPS_PROXY: "second" };
  assert.deepEqual(await second(env, gcs), { NO_PROXY: "a", HTTPS_PROXY: "second" });
});
