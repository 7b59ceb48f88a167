// main.ts [--record=FILE] local | kubernetes IMAGE | remove IMAGE: the part of `npm run demo` that
// follows the set-up in e2e/demo.sh.

import { writeFileSync } from "node:fs";
import { constants } from "node:os";
import { parseArgs } from "node:util";
import { KubernetesForm } from "./kubernetes.ts";
import { LocalForm } from "./local.ts";
import { print, step, summary, transcript } from "./narrator.ts";
import { recording } from "./recording.ts";
import { tell } from "./story.ts";

let local: LocalForm | undefined;

async function onKubernetes(form: KubernetesForm): Promise<void> {
  try {
    await step("Install the operator", () => form.installOperator());
    await tell(form);
  } catch (error) {
    await form.explain();
    throw error;
  }
}

async function main(command: string | undefined, image: string): Promise<void> {
  if (command === "remove") return new KubernetesForm(image).remove();
  if (command === "kubernetes") {
    await onKubernetes(new KubernetesForm(image));
  } else {
    await using form = new LocalForm();
    local = form;
    await tell(form);
  }
  print(`\nThe data survived the loss of all members and disks.\n\n${summary()}`);
}

// The members must be gone before the handler of "exit" removes their files.
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
  process.on(signal, () => {
    const exit = (): never => process.exit(128 + constants.signals[signal]);
    Promise.resolve(local?.[Symbol.asyncDispose]()).then(exit, exit);
  });
}
process.stdout.on("error", () => process.exit(1));

try {
  const { values, positionals } = parseArgs({
    options: { record: { type: "string" } },
    allowPositionals: true,
  });
  await main(positionals[0], positionals[1] ?? "");
  if (values.record) writeFileSync(values.record, recording(transcript));
} catch (error) {
  console.error(`\ndemo: ${error instanceof Error ? error.message : String(error)}`);
  process.exitCode = 1;
}
