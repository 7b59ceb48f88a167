// A Docker daemon for one test file, with the image of the Dockerfile as `quoin`.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { Shell } from "../../rigs/manual-page.ts";
import { readyMade } from "../../rigs/ready-made.ts";
import { until } from "../../rigs/until.ts";
import { execute } from "../rig/commands.ts";

/** Starts the daemon, and returns a shell whose `docker` reaches only it. `stack` removes both. */
export async function startDocker(stack: AsyncDisposableStack): Promise<Shell> {
  await execute(["bash", "e2e/cluster/prepare.sh", "docker.io", "iproute2", "util-linux"]);
  const built = await execute(["bash", "e2e/cluster/images.sh", "build"]);
  const [archive, reference] = built.split("\n");

  const shell = stack.use(new Shell({ DOCKER_HOST: await startDaemon(stack), DOCKER_CONTEXT: "" }));
  await shell.run(`export DOCKER_CONFIG="${shell.folder}"`);
  await until("the Docker daemon", () => shell.run("docker version"), 60, 500);
  await shell.run(`docker load --input "${archive}"; docker tag ${reference} quoin`);
  return shell;
}

/** Adds the command `docker compose` to a shell of `startDocker`. */
export async function addCompose(shell: Shell): Promise<void> {
  await shell.run(`mkdir -p "$DOCKER_CONFIG/cli-plugins"
    ln -sf "${readyMade("compose")}/docker-compose" "$DOCKER_CONFIG/cli-plugins/"`);
}

/** Resolves to the daemon's address. */
async function startDaemon(stack: AsyncDisposableStack): Promise<string> {
  // It has to outlive Ctrl-C and the runner's search for leftovers, so that it can clean up.
  const script = spawn("bash", [join(import.meta.dirname, "daemon.sh")], {
    detached: true,
    env: { ...process.env, TEST_MARK: "spared" },
    stdio: ["pipe", "pipe", "inherit"],
  });
  const exit = once(script, "exit");
  stack.defer(async () => {
    script.stdin.end();
    assert.deepEqual(await exit, [0, null], "the removal of the Docker daemon");
  });
  for await (const address of createInterface(script.stdout)) return address;
  throw new Error("cannot start a Docker daemon in namespaces of its own");
}
