import { server } from "../../../rigs/kube/environment.ts";
import { pathWithKubectl } from "../../../rigs/kube/kubectl.ts";
import { createClock, createLogger, createRandom } from "../../../src/io/index.ts";
import { runOperator } from "../../../src/operator/main.ts";

/** `quoin operator --check` with the operator's own account, as helm test runs it. */
export async function check(token: string, isHasty: boolean, ...flags: string[]) {
  let text = "";
  let now = 0;
  const clock = createClock();
  const hasty = { ...clock, nowMs: () => (now += 61_000) };
  const argv = ["--check", `--kubeconfig=${server.kubeconfig(token)}`, ...flags];
  const code = await runOperator(
    argv,
    { PATH: pathWithKubectl },
    {
      clock: isHasty ? hasty : clock,
      random: createRandom(),
      createLogger: () => createLogger({ level: "error" }),
      stdout: (more) => {
        text += more;
      },
      stderr: (more) => {
        text += more;
      },
      signal: new AbortController().signal,
    },
  );
  return { code, text };
}
