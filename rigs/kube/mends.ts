// A user who follows what `kubectl quoin check` prints.

import assert from "node:assert/strict";

export interface CheckReport {
  readonly checks: readonly { name: string; result: string; message: string }[];
  readonly secrets: readonly { name: string; reason: string }[];
}

/** The line for a shell that carries out the message's first choice. `kubectl` begins a command. */
export function mendIn(message: string, kubectl: string): string {
  const [choice = ""] = message.match(/^- .*/m) ?? [];
  const [, spec, kind, name] = choice.match(/add (\{.*\}) to the spec of (\w+) (\S+)$/) ?? [];
  if (spec) return `${kubectl} patch ${kind} ${name} --type=merge -p '{"spec":${spec}}'`;
  const [, printing] = choice.match(/apply the output of (.*)/) ?? [];
  if (printing) return `${printing} | ${kubectl} apply -f -`;
  return choice.match(/\brun (.*)/)?.[1] ?? assert.fail(`no mend to follow in: ${message}`);
}
