// Follows docs/docker.md and the README's `docker run`, with a Docker daemon of its own. It needs root,
// and no Kubernetes.

import assert from "node:assert/strict";
import { mkdirSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, type TestContext, test } from "node:test";
import { Page } from "../../rigs/manual-page.ts";
import { lacksConda } from "../../rigs/ready-made.ts";
import { until } from "../../rigs/until.ts";
import { addCompose, startDocker } from "./daemon.ts";

const page = new Page("docs/docker.md");
const skip = lacksConda();
const stack = new AsyncDisposableStack();
after(() => stack.disposeAsync());
const shell = await startDocker(stack).catch(async (error: unknown) => {
  await stack.disposeAsync();
  throw error;
});

/** etcdctl's defaults are too short for a busy machine. */
const etcdctl = "etcdctl --dial-timeout=60s --command-timeout=60s";
const urls = "-listen-client-urls=http://0.0.0.0:2379 -advertise-client-urls=http://127.0.0.1:2379";

const run = async (script: string): Promise<string> => (await shell.run(script)).trim();

/** Starts the container `member`, which lasts until the test ends or another takes its name. */
async function startMember(t: TestContext, dockerArgs: string): Promise<void> {
  const remove = "docker rm --force member";
  t.after(() => run(remove));
  await run(`${remove}; docker run --detach --name member ${dockerArgs}`);
}

/** Asserts that the log of a failed start has one error, and that the error gives the cure. */
function assertCure(log: string): void {
  const errors = log.split("\n").filter((line) => !/"level":"(info|warn)"/.test(line));
  assert.equal(errors.length, 1, log);
  assert.match(log, /cannot access data directory: .*permission denied.*chown -R 65532:65532/);
  assert.match(log, /docs\/docker\.md#a-volume-of-another-user/);
}

test("the README's member serves on the published port", async (t) => {
  t.after(() => run("docker rm --force quoin"));
  assert.match(await run(new Page("README.md").commands("In Docker")), /^OK$/m);
  const get = `docker run --rm --network host quoin ${etcdctl} get greeting`;
  assert.equal(await run(get), "greeting\nhello");
  assert.match(await run("docker top quoin -o uid,pid"), /^\s*65532 /m);
});

test("the image takes etcd's commands and its own", async () => {
  const commands = [
    ["quoin etcd --version", /^etcd Version: /],
    ["quoin /usr/local/bin/etcd --version", /^etcd Version: /],
    ["quoin etcdctl version", /^etcdctl version: /],
    ["quoin /usr/local/bin/etcdutl version", /^etcdutl version: /],
    ["--entrypoint /usr/local/bin/etcd quoin --version", /^etcd Version: /],
    ["quoin server --version", /^etcd Version: /],
    ["quoin ctl version", /^etcdctl version: /],
    ["quoin --help", /Run the Kubernetes operator/],
  ] as const;
  for (const [command, output] of commands) {
    assert.match(await run(`docker run --rm ${command}`), output, command);
  }
});

const volumes: readonly (readonly [path: string, imageAndCommand: string])[] = [
  ["/etcd-data", `quoin /usr/local/bin/etcd --data-dir /etcd-data ${urls}`],
  ["/etcd", `quoin etcd --data-dir /etcd ${urls}`],
  ["/data", "--env ETCD_DATA_DIR=/data quoin"],
  ["/var/etcd", "--entrypoint etcd quoin --data-dir /var/etcd/data"],
  ["/var/lib/etcd", "--read-only quoin etcd --data-dir /var/lib/etcd"],
  // The working directories of etcd's image and of this one.
  ["/var/lib/etcd", "quoin"],
  ["/home/nonroot", "quoin server"],
];

for (const [index, [path, imageAndCommand]] of volumes.entries()) {
  test(`a new volume at ${path} keeps the data of: ${imageAndCommand}`, async (t) => {
    const dockerArgs = `--volume new-${index}:${path} ${imageAndCommand}`;
    await startMember(t, dockerArgs);
    await run(`docker exec member ${etcdctl} put greeting hello`);
    await startMember(t, dockerArgs);
    assert.equal(await run(`docker exec member ${etcdctl} get greeting`), "greeting\nhello");
  });
}

test("a volume of root gets one message with the cure, or the user root", async (t) => {
  const dockerArgs = "--volume elsewhere:/srv/etcd quoin etcd --data-dir /srv/etcd";
  assertCure(await run(`docker run --rm ${dockerArgs} || test $? = 1`));
  await startMember(t, `--user 0 ${dockerArgs}`);
  await run(`docker exec member ${etcdctl} put greeting hello`);
});

// kubeadm mounts such a folder. In the image, it becomes the working directory.
test("a folder at /var/lib/etcd that only root may enter gets the same message", async () => {
  const folder = join(shell.folder, "closed");
  mkdirSync(folder, 0o700);
  const dockerArgs = `--volume "${folder}":/var/lib/etcd quoin etcd --data-dir /var/lib/etcd`;
  assertCure(await run(`docker run --rm ${dockerArgs} || test $? = 1`));
});

// Each test continues with the containers as the one before has left them.
describe("the compose example", { skip }, () => {
  const inExample = (script: string): Promise<string> => run(`cd manifests/compose\n${script}`);
  const on = (member: string, args: string): Promise<string> =>
    inExample(`docker compose exec ${member} ${etcdctl} ${args}`);

  before(() => addCompose(shell));
  after(() => inExample("docker compose down --volumes"));

  /** Writes a key through m3, and waits until the archive has it. */
  async function putAndArchive(keyAndValue: string): Promise<void> {
    const { header } = JSON.parse(await on("m3", `put ${keyAndValue} --write-out=json`));
    const restore = `quoin backup restore /backups --data-dir=/tmp/x --to=${header.revision}`;
    const findWrite = `docker compose exec archiver ${restore} --dry-run`;
    await until("the write to be archived", () => inExample(findWrite), 120, 2000);
  }

  test("three members serve, also while one is stopped", async () => {
    await run(page.commands("Three members and a backup"));
    await inExample("docker compose stop m1");
    assert.equal(await until("a leader", () => on("m2", "get greeting")), "greeting\nhello");
    await inExample("docker compose up --wait");
  });

  test("the archive brings back the last write after the members' volumes are lost", async () => {
    await putAndArchive("order paid");
    await inExample("docker compose down; docker volume rm quoin_m1 quoin_m2 quoin_m3");

    await inExample(page.commands("Restore"));
    for (const member of ["m1", "m2", "m3"]) {
      assert.equal(await on(member, "get '' --prefix"), "greeting\nhello\norder\npaid");
    }
  });

  test("the archive continues after the restore", () => putAndArchive("order shipped"));
});

describe("a volume that etcd has written as root", { skip }, () => {
  const heading = "A volume that etcd has written";
  const [saveSnapshot = "", start = ""] = page.scripts(heading);
  const changeOwner = page.commands("A volume of another user");
  const diff = page.blocks.find((it) => it.heading === heading && !it.isRunnable)?.text ?? "";
  const project = join(shell.folder, "shop");
  const inProject = (script: string): Promise<string> => run(`cd "${project}"\n${script}`);

  /** Writes the page's compose file without the lines of the diff that have this sign. */
  function writeFileWithout(sign: "+" | "-"): void {
    const lines = diff.split("\n").filter((line) => !line.startsWith(sign));
    writeFileSync(join(project, "compose.yaml"), lines.map((line) => line.slice(1)).join("\n"));
  }

  before(() => addCompose(shell));
  after(() => inProject("docker compose down --volumes"));

  test("etcd writes a key, and saves a snapshot", async () => {
    await run(`bash e2e/docker/stand-ins.sh ${/^- +image: (.*)/m.exec(diff)?.[1]}`);
    mkdirSync(project);
    writeFileWithout("+");
    await inProject(`${start}docker compose exec etcd ${etcdctl} put greeting hello`);
    await inProject(saveSnapshot);
    assert.ok(statSync(join(project, "before.db")).size > 0);
  });

  test("without the change of the owner, Quoin gives the cure", async () => {
    writeFileWithout("-");
    await inProject("docker compose stop etcd");
    assertCure(await inProject("docker compose --progress quiet run --rm etcd || test $? = 1"));
  });

  test("after the page's steps, Quoin serves the key", async () => {
    await inProject(changeOwner + start);
    const get = `docker compose exec etcd ${etcdctl} get greeting`;
    assert.equal(await inProject(get), "greeting\nhello");
    assert.match(await inProject("docker compose exec etcd quoin version"), /^quoin /);
  });
});

test("the page has no other commands", { skip }, () => assert.deepEqual(page.unusedHeadings(), []));
