// Tests when a whole operator checks its CRDs, and what it makes of an API server's errors.

import assert from "node:assert/strict";
import { test } from "node:test";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import { KubeError } from "../../../src/operator/runtime/index.ts";
import { resources } from "../../../src/operator/types/index.ts";
import { Site } from "./site.ts";

const plain = { replicas: 1, tls: { client: { mode: "Disabled" }, peer: { mode: "Disabled" } } };
const unavailable = new KubeError(503, "ServiceUnavailable", "try again later");
const older = new KubeError(400, "BadRequest", 'strict decoding error: unknown field "spec.x"');

const serves = (site: Site, name: string): Promise<number> =>
  site.runUntil(`${name} to serve`, () => site.reason(name, "Ready") === "Serving");

test("nothing is acted on before the first verdict, and an error is not an outdated CRD", async () => {
  await using site = new Site();
  site.api.checkError = unavailable;
  site.create("a", plain);
  const [port] = await freePorts(1);
  const readiness = () => fetch(`http://127.0.0.1:${port}/readyz`);
  await site.start(`--health-probe-bind-address=127.0.0.1:${port}`);
  await site.run(30);
  assert.match(await (await readiness()).text(), /CRDs are not checked/);
  assert.equal(site.cluster("a").status, undefined);
  assert.deepEqual(site.api.all(resources.volumes), []);
  site.api.checkError = undefined;
  await serves(site, "a");

  site.api.checkError = unavailable;
  await site.run(130);
  assert.ok((await readiness()).ok);
  site.create("b", plain);
  await serves(site, "b");
  const warnings = site.warnings.splice(0);
  assert.equal(warnings.length, 2);
  for (const line of warnings) assert.match(line, /the definitions could not be checked/);
});

test("a downgrade shows within a minute, and an error does not end the wait", async () => {
  await using site = new Site();
  await site.start();
  site.create("a", plain);
  await serves(site, "a");
  site.api.checkError = older;
  await site.run(65);
  assert.equal(site.reason("a", "Managed"), "DefinitionOutdated");

  site.api.checkError = unavailable;
  site.create("b", plain);
  await site.run(30);
  assert.deepEqual(
    site.cluster("b").status?.conditions?.map(({ type }) => type),
    ["Managed"],
  );

  site.api.checkError = undefined;
  await site.run(5);
  assert.equal(site.reason("a", "Managed"), undefined);
  await serves(site, "b");
  site.warnings.length = 0;
});
