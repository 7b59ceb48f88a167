// Each row without a remark is what the AWS CLI 1.46 sent with the same settings.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { mkdirSync, mkdtempDisposableSync, writeFileSync } from "node:fs";
import { createServer } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { authority, leaf } from "../../../rigs/tls/certificates.ts";
import type { Variables } from "../../../src/backup/storage/kind.ts";
import type { S3Options } from "../../../src/backup/storage/s3/options.ts";
import { environment, fileWith, keysOf, listen, record, request, type Sent, sent } from "./rig.ts";

const system = authority("system");
// Node reads the system's CAs once.
process.env["SSL_CERT_FILE"] = fileWith(system.cert);

const bucket: S3Options = { kind: "s3", bucket: "bkt" };
const url = { AWS_ENDPOINT_URL: "http://env.test" };
const plain = "[default]\nregion = cfg\nendpoint_url = http://profile.test\n";
const full = `${plain}services = s\n[services s]\ns3 =\n  endpoint_url = http://service.test\n`;
const style = (name: string): string => `[default]\ns3 =\n  addressing_style = ${name}\n`;
const aws = "bkt.s3.us-east-1.amazonaws.com:443";

const rows: Record<string, [env: Variables, config: string, wanted: Partial<Sent>]> = {
  "no setting": [{}, "", { url: aws }],
  "a profile": [{}, plain, { url: "http://profile.test/bkt", key: "default", region: "cfg" }],
  "a services section": [{}, full, { url: "http://service.test/bkt" }],
  "AWS_ENDPOINT_URL over the files": [url, full, { url: "http://env.test/bkt", region: "cfg" }],
  "AWS_ENDPOINT_URL_S3 over all": [
    { ...url, AWS_ENDPOINT_URL_S3: "http://s3.test" },
    full,
    { url: "http://s3.test/bkt" },
  ],
  "endpoints ignored by a variable": [
    { ...url, AWS_IGNORE_CONFIGURED_ENDPOINT_URLS: "true" },
    "",
    { url: aws },
  ],
  "endpoints ignored by the profile": [
    url,
    "[default]\nignore_configured_endpoint_urls = True\n",
    { url: aws },
  ],
  "AWS_DEFAULT_REGION over the profile": [{ AWS_DEFAULT_REGION: "d" }, plain, { region: "d" }],
  // As the SDKs. Version 1 of the CLI lacks AWS_REGION.
  "AWS_REGION over all": [{ AWS_REGION: "r", AWS_DEFAULT_REGION: "d" }, plain, { region: "r" }],
  // A unit's unset variable. The CLI refuses an empty profile.
  "empty variables": [{ AWS_REGION: "", AWS_PROFILE: "" }, plain, { region: "cfg" }],
  "names in capitals": [url, "[default]\nREGION = caps\n", { region: "caps" }],
  "keys over AWS_PROFILE": [
    { ...url, ...keysOf("env"), AWS_PROFILE: "p" },
    "[profile p]\nregion = of-p\n",
    { key: "env", region: "of-p" },
  ],
  AWS_DEFAULT_PROFILE: [{ ...url, AWS_DEFAULT_PROFILE: "p" }, "", { key: "p" }],
  "a profile inherits nothing": [{ AWS_PROFILE: "p" }, full, { url: aws }],
  "the virtual style": [url, style("virtual"), { url: "http://bkt.env.test" }],
  "the path style": [{}, style("path"), { url: "s3.us-east-1.amazonaws.com:443" }],
};

for (const [name, [variables, config, wanted]] of Object.entries(rows)) {
  test(`a request follows AWS's settings: ${name}`, async () => {
    assert.partialDeepStrictEqual(await request(bucket, environment(variables, config)), wanted);
  });
}

test("the credentials file wins over the config file, and flags over everything", async () => {
  const env = environment({}, `${plain}s3 =\n  addressing_style = virtual\n`, "region = cred\n");
  assert.equal((await request(bucket, env)).region, "cred");
  const flags = { endpoint: "http://flag.test", region: "flag", forcePathStyle: true };
  const wanted = { url: "http://flag.test/bkt", region: "flag" };
  assert.partialDeepStrictEqual(await request({ ...bucket, ...flags }, env), wanted);
});

test("a profile's role is assumed, and its program is asked", async () => {
  const role = "[profile r]\nrole_arn = arn:aws:iam::1:role/r\nsource_profile = p\n";
  await request(bucket, environment({ ...url, AWS_PROFILE: "r" }, role));
  const wanted = [{ key: "p" }, { key: "role", token: "of-role" }];
  assert.partialDeepStrictEqual(sent, wanted);

  const keys = fileWith('{"Version": 1, "AccessKeyId": "asked", "SecretAccessKey": "fake"}');
  const program = `[profile c]\ncredential_process = cat ${keys}\n`;
  const env = environment({ ...url, AWS_PROFILE: "c" }, program);
  assert.equal((await request(bucket, env)).key, "asked");
});

test("single sign-on finds its session in the home folder, and trusts the bucket's CAs", async (t) => {
  using home = mkdtempDisposableSync(join(tmpdir(), "quoin-home-"));
  const { HOME } = process.env;
  t.after(() => Object.assign(process.env, { HOME }));
  const cache = join(home.path, ".aws/sso/cache");
  mkdirSync(cache, { recursive: true });
  writeFileSync(
    join(home.path, ".aws/config"),
    "[default]\nsso_session = s\nsso_account_id = 1\nsso_role_name = r\n" +
      "[sso-session s]\nsso_region = us-east-1\nsso_start_url = https://start.test\n",
  );
  writeFileSync(
    join(cache, `${createHash("sha1").update("s").digest("hex")}.json`),
    JSON.stringify({ accessToken: "fake", expiresAt: "2999-01-01T00:00:00Z" }),
  );
  const roleCredentials = {
    accessKeyId: "of-sso",
    secretAccessKey: "fake",
    sessionToken: "fake",
    expiration: Date.parse("2999-01-01"),
  };
  const { cert, key } = leaf(system, { hosts: ["127.0.0.1"] });
  const portal = await listen(
    createServer({ cert, key }, (_, response) => response.end(JSON.stringify({ roleCredentials }))),
  );
  const env = environment({ ...url, HOME: home.path, AWS_ENDPOINT_URL_SSO: `https://${portal}` });
  delete process.env["AWS_CONFIG_FILE"];
  delete process.env["AWS_SHARED_CREDENTIALS_FILE"];
  assert.equal((await request(bucket, env)).key, "of-sso");

  // The portal is reached as the bucket is, so a bundle replaces the system's CAs for it too.
  process.env["AWS_CA_BUNDLE"] = fileWith(authority("company").cert);
  await assert.rejects(request(bucket, env), { message: /certificate/ });
});

test("a wrong setting is refused by its name, before any request", async () => {
  for (const [variables, config, message] of [
    [{ AWS_PROFILE: "typo", ...keysOf("env") }, "", /"typo" has no settings/],
    [{ AWS_ACCESS_KEY_ID: "id" }, "", /without AWS_SECRET_ACCESS_KEY/],
    [{ AWS_ENDPOINT_URL: "minio:9000" }, "", /^AWS_ENDPOINT_URL=minio:9000 is not a URL/],
    [{}, "[default]\nendpoint_url = http://a:pw@h.test\n", /^endpoint_url(?!.*pw).*password/],
    [{ AWS_ENDPOINT_URL: "a:pw@h.test:9000" }, "", /^AWS_ENDPOINT_URL(?!.*pw).*password/],
    [{ AWS_ENDPOINT_URL: "https://a:pw/x@h.test" }, "", /^AWS_ENDPOINT_URL(?!.*pw).*password/],
    [{}, `${plain}services = lost\n`, /\[services lost\]/],
    [{}, style("host"), /addressing_style/],
    [{ AWS_CA_BUNDLE: "/nowhere/ca" }, "", /\/nowhere\/ca cannot be read/],
  ] as const) {
    const refusal = { code: "InvalidConfig", message };
    await assert.rejects(request(bucket, environment(variables, config)), refusal);
    assert.deepEqual(sent, []);
  }
});

test("a bundle of CAs replaces the system's", async () => {
  const company = authority("company");
  const serverOf = async (ca: typeof company): Promise<S3Options> => {
    const { cert, key } = leaf(ca, { hosts: ["127.0.0.1"] });
    return { ...bucket, endpoint: `https://${await listen(createServer({ cert, key }, record))}` };
  };
  const ofSystem = await serverOf(system);
  const ofCompany = await serverOf(company);
  const untrusted = { message: /certificate is not trusted/ };
  await request(ofSystem, environment({}));
  await assert.rejects(request(ofCompany, environment({})), untrusted);

  const bundle = fileWith(company.cert);
  const other = fileWith(system.cert);
  await request(ofCompany, environment({}, `[default]\nca_bundle = ${bundle}\n`));
  const env = environment({ AWS_CA_BUNDLE: bundle }, `[default]\nca_bundle = ${other}\n`);
  await request(ofCompany, env);
  await assert.rejects(request(ofSystem, env), untrusted);
  await request({ ...ofSystem, caFile: other }, env);
});
