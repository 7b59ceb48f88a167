/** Asks kubectl for the kubeconfig, so that its files are read and merged by kubectl's rules. */
import { spawnSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { delimiter, dirname, join, resolve } from "node:path";
import { findHomeDir, loadYaml } from "@kubernetes/client-node";
import { messageOf } from "../../lib/caught.ts";
import { type KubeconfigContent, KubeconfigError } from "./format.ts";

export interface KubectlOptions {
  readonly env: NodeJS.ProcessEnv;
  /** The value of --kubeconfig. */
  readonly file?: string | undefined;
  /** Without kubectl, a single file is still read. The operator's image has no kubectl. */
  readonly isKubectlOptional?: boolean;
}

const timeoutMs = 60_000;
const outputBytesMax = 256 * 1024 * 1024;

class KubectlMissing extends KubeconfigError {}

/** Every method throws KubeconfigError. */
export class Kubectl {
  readonly #options: KubectlOptions;

  constructor(options: KubectlOptions) {
    this.#options = options;
  }

  /** The files that kubectl reads, in its order. */
  get files(): string[] {
    const { env, file } = this.#options;
    if (file) return [file];
    const listed = env["KUBECONFIG"] || join(findHomeDir() ?? "", ".kube", "config");
    return listed.split(delimiter).filter((it) => existsSync(it));
  }

  /** The merged kubeconfig, with its credentials. Its paths are as they were written. */
  view(file: string | undefined = this.#options.file): KubeconfigContent {
    try {
      return parse(() => JSON.parse(this.run(["config", "view", "--raw", "--output=json"], file)));
    } catch (error) {
      const [only, ...others] = this.files;
      const mayReadAlone = error instanceof KubectlMissing && this.#options.isKubectlOptional;
      if (!mayReadAlone || only === undefined || others.length > 0) throw error;
      return parse(() => loadYaml(readFileSync(only, "utf8")) ?? {});
    }
  }

  /** The folder to which an entry's relative paths refer: that of the first file with the entry. */
  folderOf(list: "clusters" | "users", name: string): string {
    const { files } = this;
    const hasEntry = (file: string): boolean =>
      this.view(file)[list]?.some((it) => it.name === name) ?? false;
    return dirname(resolve(files.slice(0, -1).find(hasEntry) ?? files.at(-1) ?? ""));
  }

  /** Returns the output. Other users can see the arguments, so they must hold no credential. */
  run(args: readonly string[], file: string | undefined = this.#options.file): string {
    const { env } = this.#options;
    // A recent kubectl tells its plugins where it is.
    const program = env["KUBECTL_PATH"] || "kubectl";
    const allArgs = file ? [...args, `--kubeconfig=${file}`] : args;
    const { error, status, stdout, stderr } = spawnSync(program, allArgs, {
      env,
      // A program with several roles, such as k3s, chooses by this name.
      argv0: "kubectl",
      stdio: ["ignore", "pipe", "pipe"],
      encoding: "utf8",
      timeout: timeoutMs,
      maxBuffer: outputBytesMax,
    });
    if ((error as NodeJS.ErrnoException | undefined)?.code === "ENOENT") {
      throw new KubectlMissing(
        `add kubectl to PATH: it reads the kubeconfig, and ${program} was not found`,
      );
    }
    if (status === 0) return stdout;
    // Warnings come before the error.
    const lines = (error?.message ?? stderr).trim().split(/\r?\n/);
    const cause = lines.find((it) => /^error/i.test(it)) ?? lines.at(-1);
    throw new KubeconfigError(
      `cannot use the kubeconfig: kubectl ${args[0]} failed: ${cause?.replace(/^error: /, "") || "it gave no reason"}`,
    );
  }
}

function parse(read: () => unknown): KubeconfigContent {
  try {
    return read() as KubeconfigContent;
  } catch (error) {
    if (error instanceof KubeconfigError) throw error;
    // A SyntaxError and the further lines of a YAML error quote the text, which may hold keys.
    const cause = error instanceof SyntaxError ? "kubectl printed no JSON" : messageOf(error);
    throw new KubeconfigError(`cannot use the kubeconfig: ${cause.split("\n", 1)[0]}`);
  }
}
