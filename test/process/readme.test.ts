// Runs the README's commands as they are written.
// e2e/quickstart.e2e.ts and e2e/readme.e2e.ts run those for Kubernetes, and e2e/docker/docker.e2e.ts those
// for Docker.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Page, Shell } from "../../rigs/manual-page.ts";
import { freePorts } from "../../rigs/network/free-ports.ts";

const readme = new Page("README.md");

test("the README starts a member, and writes and reads a key", async () => {
  const [client, peer] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
  using shell = new Shell({
    ETCD_LISTEN_CLIENT_URLS: client,
    ETCD_ADVERTISE_CLIENT_URLS: client,
    ETCD_LISTEN_PEER_URLS: peer,
    ETCDCTL_ENDPOINTS: client,
  });
  assert.match(
    await shell.run(readme.commands("A server, a put and a get")),
    /^OK\ngreeting\nhello$/m,
  );
});

test("the README installs the operator with the quickstart's commands", () => {
  const { blocks } = new Page("docs/quickstart.md");
  const tested = blocks.filter((it) => it.isRunnable).flatMap((it) => it.text.split("\n"));
  for (const line of readme.commands("The operator").split("\n")) {
    assert.ok(tested.includes(line), line);
  }
});

test("the README's other commands are those of the e2e files and package.test.ts", () => {
  assert.deepEqual(readme.unusedHeadings(), [
    "Try it",
    "A cluster with backups",
    "In Docker",
    "The programs",
  ]);
});
