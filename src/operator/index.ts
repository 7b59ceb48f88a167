/** What the plugin needs to build a pod as the operator would, and to find a cluster's EtcdRestore and a user's Secret. */

export { passwordOf, passwordSource, userSecretName } from "./auth/objects.ts";
export { parseOptions } from "./options.ts";
export { Platform } from "./platform.ts";
