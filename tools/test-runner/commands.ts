// Runs other programs for the test runner. A checker counts as one test.

import { execute, isInPath } from "../../rigs/commands.ts";
import { say, type Tally } from "./tally.ts";

/** A checker that passes when it exits with 0; its last lines are shown when it does not. */
export async function check(tally: Tally, name: string, command: string[]): Promise<void> {
  const result = await execute(command);
  if (result.code === 0) {
    tally.pass();
    say(`${name}: ok`);
  } else {
    tally.fail(name, result.output.trim().split("\n").slice(-60).join("\n"));
  }
}

/** Why Go cannot build the tools. Undefined if it can. */
export async function goObstacle(): Promise<string | undefined> {
  if (!isInPath("go")) return "needs Go; none in PATH";
  // Go 1.21 and later download the version that a module needs, unless the user has turned that off.
  const { code, output } = await execute(["go", "-C", "e2e/tools/etcd", "list", "-m"]);
  return code === 0 ? undefined : `needs a newer Go: ${output.trim().split("\n")[0]}`;
}

/** Installs those of these Debian packages that are missing. A failure is printed and not thrown. */
export async function installPackages(names: string[]): Promise<void> {
  if (names.length === 0) return; // without names, the script would install the test cluster's
  // A killed dpkg would leave packages half installed.
  const env = { TEST_MARK: "spared" };
  const result = await execute(["bash", "e2e/cluster/prepare.sh", ...names], env, true);
  if (result.code !== 0) say(`could not install the Debian packages ${names.join(", ")}`);
}
