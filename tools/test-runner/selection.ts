// Which tests the runner's arguments select.

import { existsSync } from "node:fs";
import { join, resolve, sep } from "node:path";
import { root } from "../../rigs/checkout.ts";
import { type Size, sizeOf } from "./sizes.ts";
import { type Stage, stages } from "./stages.ts";

/** The sizes of the tests that each flag runs, the largest last. */
const sizesByFlag: Readonly<Record<string, readonly Size[]>> = {
  "--quick": ["quick"],
  "--rest": ["ci"],
  "--ci": ["quick", "ci"],
  "--all": ["quick", "ci", "all"],
};

export const usage = `usage: npm test -- [${Object.keys(sizesByFlag).join("|")}] [STAGE|FILE|FOLDER]...
       npm run test:all -- --resume
stages: ${stages.map(({ name }) => name).join(", ")}
docs/testing.md#the-runner describes the flags.`;

export interface SelectedStage {
  readonly stage: Stage;
  readonly files: readonly string[];
}

export interface Selection {
  /** The largest size that runs. */
  readonly size: Size;
  readonly selected: readonly SelectedStage[];
  /** Whether the arguments name a stage or a path. */
  readonly isPartial: boolean;
  readonly hasPaths: boolean;
}

const isFlag = (arg: string): boolean => Object.hasOwn(sizesByFlag, arg);
const isStageName = (arg: string): boolean => stages.some(({ name }) => name === arg);

/** A file that another one imports runs alone only if the path has no file that its stage starts. */
function filesAt(path: string, { files, importedFiles = [] }: Stage): string[] {
  const isAtPath = (file: string): boolean => (join(root, file) + sep).startsWith(path + sep);
  const started = files.filter(isAtPath);
  return started.length > 0 ? started : importedFiles.filter(isAtPath);
}

/** The tests of these sizes that a stage's name or a path stands for. */
function testsOf(name: string, sizes: readonly Size[], cwd: string): SelectedStage[] {
  return stages.flatMap((stage) => {
    if (stage.name === name && stage.size !== undefined) {
      return sizes.includes(stage.size) ? [{ stage, files: [] }] : [];
    }
    // `e2e` and `charts` are folders too.
    if (isStageName(name) && stage.name !== name) return [];
    const named = stage.name === name ? stage.files : filesAt(resolve(cwd, name), stage);
    const files = named.filter((file) => sizes.includes(sizeOf(file)));
    return files.length > 0 ? [{ stage, files }] : [];
  });
}

function whyNoTests(name: string, flag: string, cwd: string): string {
  if (name.startsWith("-")) return "is no option";
  if (name === "" || !(isStageName(name) || existsSync(resolve(cwd, name)))) {
    return `is no stage, and no file or folder in ${cwd}`;
  }
  if (testsOf(name, sizesByFlag["--all"]!, cwd).length > 0) {
    return `has no test in ${flag}; leave out that flag`;
  }
  return "has no test; name a *.test.ts file or its folder, such as test/core";
}

/** The flags that npm has taken for its own settings, because `--` was missing before them. */
export function flagsTakenByNpm(env: NodeJS.ProcessEnv): string[] {
  return ["--quick", "--rest", "--resume"].filter(
    (flag) => env[`npm_config_${flag.slice(2)}`] === "true",
  );
}

/**
 * Paths are relative to `cwd`. Without a flag, a stage or a path runs all its tests.
 * Throws if an argument selects no test.
 */
export function select(args: readonly string[], cwd: string): Selection {
  const names = args.filter((arg) => !isFlag(arg));
  const isPartial = names.length > 0;
  const flag = args.findLast(isFlag) ?? (isPartial ? "--all" : "--quick");
  const sizes = sizesByFlag[flag]!;
  const found = (isPartial ? names : stages.map(({ name }) => name)).flatMap((name) => {
    const tests = name === "" ? [] : testsOf(name, sizes, cwd);
    if (isPartial && tests.length === 0) {
      throw new Error(`"${name}" ${whyNoTests(name, flag, cwd)}\n${usage}`);
    }
    return tests;
  });
  const selected = stages.flatMap((stage) => {
    const ofStage = found.filter((it) => it.stage === stage);
    const files = [...new Set(ofStage.flatMap((it) => it.files))];
    return ofStage.length > 0 ? [{ stage, files }] : [];
  });
  return { size: sizes.at(-1)!, selected, isPartial, hasPaths: !names.every(isStageName) };
}
