// Starts the `quoin backup` command of a pod, with the variables, Secrets and volumes that it names.

import { archiverStatusMessage } from "../../../../src/backup/index.ts";
import {
  type Pod,
  resources,
  type Secret,
  type V1Container,
} from "../../../../src/operator/types/index.ts";
import { Files } from "../../../sim/backups/model/files.ts";
import { type Container, Program } from "../../../sim/backups/program.ts";
import type { Namespace } from "./namespace.ts";
import { uriOfFlags } from "./storages.ts";

/** A reason and a message, as a container's status has them. */
export interface Waiting {
  readonly reason: string;
  readonly message: string;
}

const containerOf = (pod: Pod): V1Container => pod.spec?.containers[0] as V1Container;

const secretIn = ({ api }: Namespace, name = ""): Secret | undefined =>
  api.find<Secret>(resources.secrets, name);

/** Why the kubelet cannot start the container. */
export function obstacleOf(pod: Pod, namespace: Namespace): Waiting | undefined {
  const names = [
    ...(containerOf(pod).envFrom ?? []).map((it) => it.secretRef?.name),
    ...(pod.spec?.volumes ?? []).map((it) => it.secret?.secretName),
  ];
  const missing = names.find((name) => name && !secretIn(namespace, name));
  if (missing === undefined) return undefined;
  return { reason: "CreateContainerConfigError", message: `secret "${missing}" not found` };
}

/** The kubelet also does this for a running pod, when a Secret has changed. */
export function mountSecrets(pod: Pod, namespace: Namespace, files: Files): void {
  for (const { name, mountPath } of containerOf(pod).volumeMounts ?? []) {
    const { secretName, items = [] } =
      pod.spec?.volumes?.find((it) => it.name === name)?.secret ?? {};
    for (const { key, path } of items) {
      const value = secretIn(namespace, secretName)?.data?.[key];
      if (value !== undefined) files.write(`${mountPath}/${path}`, atob(value));
    }
  }
}

function variablesOf(pod: Pod, namespace: Namespace): Record<string, string> {
  const { envFrom = [], env = [] } = containerOf(pod);
  const variables: Record<string, string> = { KUBERNETES_SERVICE_HOST: "kubernetes" };
  for (const { secretRef } of envFrom) {
    for (const [name, value] of Object.entries(secretIn(namespace, secretRef?.name)?.data ?? {}))
      variables[name] = atob(value);
  }
  for (const { name, value, valueFrom } of env) {
    const [, label = ""] = /labels\['(.*)'\]/.exec(valueFrom?.fieldRef?.fieldPath ?? "") ?? [];
    variables[name] = value ?? pod.metadata.labels?.[label] ?? "";
  }
  // An earlier release's image ignores the variable.
  if (namespace.place.isImageOld && ["save", "archive"].includes(containerOf(pod).args?.[1] ?? ""))
    delete variables["BACKUP_SITE"];
  return variables;
}

export function startProgram(pod: Pod, namespace: Namespace): Program {
  const { api, place } = namespace;
  const { scene, storages } = place;
  const env = variablesOf(pod, namespace);
  const args = (containerOf(pod).args ?? [])
    .slice(1)
    .map((it) => it.replace(/\$\((\w+)\)/, (whole, name) => env[name] ?? whole))
    // The thread pool would make a seed's runs differ.
    .map((it) => it.replace("--compression=zstd", "--compression=none"));
  const container: Container = {
    files: new Files(),
    open: ({ destination }, program, signal) =>
      storages.get(uriOfFlags(destination), namespace.place.disk).open(program, signal),
  };
  mountSecrets(pod, namespace, container.files);
  const onStatus = (status: object): void =>
    void api.logs.set(pod.metadata.name, [JSON.stringify({ msg: archiverStatusMessage, status })]);
  const name = `${namespace.place.owner} ${args[0]}`;
  const clock = scene.clocks.of("job");
  const program = new Program(scene, { name, clock, args, env, container, onStatus });
  const shown = args.filter(
    (it) => !/^--(initial|data|name|endp|compr|scratch|cluster-id)/.test(it),
  );
  scene.world.note(program.name, shown.slice(1).join(" "));
  return program;
}
