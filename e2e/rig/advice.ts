// A user who pastes what `kubectl quoin status` prints.

import { launchers } from "../../rigs/programs.ts";
import { NotYet } from "../../rigs/until.ts";
import type { TestCluster } from "./cluster.ts";
import { execute } from "./commands.ts";
import { untilLasting } from "./until-lasting.ts";

/** Runs a line in a shell that has the plugin. */
export const paste = (line: string): Promise<string> =>
  execute(["bash", "-c", line], undefined, { PATH: `${process.env["PATH"]}:${launchers}` });

/** A command ends with its clause or its line. */
const commandsIn = (text: string): string[] =>
  text.match(/kubectl (?:'[^']*'|[^'\n])+?(?=[.,;](?:\s|$)|$)/gm) ?? [];

/** Each "set spec.FIELD to VALUE", as the command that makes this edit. */
function editsIn(text: string, { namespace, name }: TestCluster): string[] {
  return [...text.matchAll(/set (spec[.\w]+) to ([\w/-]+)/g)].map(([, path = "", value]) => {
    const patch = path.split(".").reduceRight<unknown>((inner, key) => ({ [key]: inner }), value);
    return `kubectl -n ${namespace} patch etcdcluster ${name} --type=merge -p '${JSON.stringify(patch)}'`;
  });
}

/** Waits until the status advises a command or an edit that matches `wanted`. Returns the command. */
export function advisedCommand(cluster: TestCluster, wanted: RegExp): Promise<string> {
  const find = (text: string) =>
    [...commandsIn(text), ...editsIn(text, cluster)].find((it) => wanted.test(it));
  const look = async (): Promise<string> => {
    // Starting the plugin costs far more than this request.
    const { problems = [], incident } = (await cluster.get()).status ?? {};
    let text = [...problems, incident].map((it) => it?.message).join("\n");
    if (find(text) === undefined) throw new NotYet(text);
    // Its exit code tells the cluster's health.
    text = await paste(`kubectl quoin -n ${cluster.namespace} status ${cluster.name} 2>&1 || true`);
    const command = find(text);
    if (command === undefined) throw new NotYet(text);
    return command;
  };
  return untilLasting(`the status to advise ${wanted}`, look, 360);
}
