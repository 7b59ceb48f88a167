import assert from "node:assert/strict";
import { test } from "node:test";
import { cleanCredentials, waitForCredentials } from "../../src/backup/storage/s3/credentials.ts";

const agent = { AWS_CONTAINER_CREDENTIALS_FULL_URI: "http://127.0.0.1/never-asked" };
const hourMs = 3_600_000;
const failing = (name: string) => () => Promise.reject(Object.assign(new Error("no"), { name }));
const away = failing("CredentialsProviderError");
const silent = () => new Promise(() => {});

test("waitForCredentials() asks again when the agent was away", async () => {
  let calls = 0;
  await waitForCredentials(async () => calls++ === 0 && away(), agent, hourMs, undefined);
  assert.equal(calls, 2);
});

test("waitForCredentials() lets the Job start again when the agent stays away or silent", async () => {
  for (const load of [away, silent]) {
    await assert.rejects(waitForCredentials(load, agent, 1, undefined), {
      code: "DestinationUnreachable",
      message: /no credentials.*AWS_CONTAINER_CREDENTIALS_FULL_URI/,
    });
  }
});

test("waitForCredentials() fails at once when the role is refused or there is no source", async () => {
  await assert.rejects(waitForCredentials(failing("AccessDenied"), agent, hourMs, undefined), {
    code: "AccessDenied",
    message: /assume its role/,
  });
  const nothing = { AWS_EC2_METADATA_DISABLED: "true" };
  await assert.rejects(waitForCredentials(away, nothing, hourMs, undefined), {
    code: "AccessDenied",
    message: /no credentials/,
  });
});

test("waitForCredentials() advises a Secret in a pod, and the file and the variables elsewhere", async () => {
  const failure = (env: object, message: RegExp): Promise<void> =>
    assert.rejects(
      waitForCredentials(away, { AWS_EC2_METADATA_DISABLED: "true", ...env }, 1, undefined),
      { message },
    );
  const pod = { KUBERNETES_SERVICE_HOST: "127.0.0.1" };
  await failure(pod, /Set credentialsSecretRef/);
  await failure({}, /^(?!.*(Secret|Job)).*AWS_ACCESS_KEY_ID.*\[default\] in ~\/\.aws\/credentials/);
  await failure({ AWS_SHARED_CREDENTIALS_FILE: "/keys", AWS_PROFILE: "p" }, /\[p\] in \/keys/);
  await failure(agent, /^(?!.*(policy|Job)).*token service/);
});

test("waitForCredentials() names network policies in a pod, whether they reject or drop packets", async () => {
  const env = { ...agent, KUBERNETES_SERVICE_HOST: "127.0.0.1" };
  for (const load of [away, silent]) {
    await assert.rejects(waitForCredentials(load, env, 1, undefined), {
      message: /network policy.*networkPolicy\.storage/,
    });
  }
});

test("waitForCredentials() ends when the Job is told to stop", async () => {
  const stop = new AbortController();
  const waiting = waitForCredentials(silent, agent, hourMs, stop.signal);
  stop.abort();
  await assert.rejects(waiting, { code: "Interrupted" });
});

test("cleanCredentials() cuts only the newline off a secret key, which goes into no header", () => {
  const env = { AWS_SECRET_ACCESS_KEY: " s€cret \r\n" };
  cleanCredentials(env);
  assert.deepEqual(env, { AWS_SECRET_ACCESS_KEY: " s€cret " });
});

test("cleanCredentials() takes keys from files as Notepad and cmd.exe save them", () => {
  const keys = {
    AWS_ACCESS_KEY_ID: "id",
    AWS_SECRET_ACCESS_KEY: "a/+1".repeat(10),
    AWS_SESSION_TOKEN: "token",
  };
  const saved = Object.entries(keys).map(([name, key]) => [name, `\uFEFF${key} \r\n`]);
  const env = Object.fromEntries(saved);
  cleanCredentials(env);
  assert.deepEqual(env, keys);
});

test("cleanCredentials() names the key that no header can carry, and hides its value", () => {
  for (const name of ["AWS_ACCESS_KEY_ID", "AWS_SESSION_TOKEN"]) {
    for (const value of ["hidden\nhidden", "hid\uFEFFden", "hidden\x7f"]) {
      const expected = { code: "InvalidConfig", message: new RegExp(`^${name} (?!.*hidden)`) };
      assert.throws(() => cleanCredentials({ [name]: value }), expected);
    }
  }
});
