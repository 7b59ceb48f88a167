// The kubectl of e2e/tools, without which the plugin reads no kubeconfig.

import { delimiter, dirname } from "node:path";
import { findProgram } from "./api-server.ts";

const kubectl = findProgram("kubectl", "newest");

export const lacksKubectl = kubectl === undefined && "not built: bash e2e/tools/build.sh k8s";

/** This process's PATH, with that kubectl before one that the machine may have. */
export const pathWithKubectl: string = [kubectl && dirname(kubectl), process.env["PATH"]]
  .filter(Boolean)
  .join(delimiter);
