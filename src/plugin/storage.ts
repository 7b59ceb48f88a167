/** Converts storage URIs and flags to the fields of EtcdBackup and EtcdRestore. */

import { parseStorageUri, storageOf, uriForms } from "../backup/index.ts";
import { isNotFound } from "../operator/runtime/index.ts";
import {
  type BackupDestination,
  type RestoreLocation,
  resources,
} from "../operator/types/index.ts";
import type { Flags } from "./command-line.ts";
import { type CommandContext, Refusal } from "./context.ts";

function parsePlace(flag: string, uri: string, flags: Flags) {
  const place = parseStorageUri(uri, (name) => flags[name]?.toString());
  if (place === undefined) throw new TypeError(`set ${flag} to ${uriForms}; it is "${uri}"`);
  return place;
}

/** `--to`: the folder or prefix under which backups are kept. */
export function destinationOf(uri: string, flags: Flags): BackupDestination {
  const { path, at } = parsePlace("--to", uri, flags);
  return at(path);
}

/** `--location`: one stored object. */
export function locationOf(uri: string, flags: Flags): RestoreLocation {
  const { path, at } = parsePlace("--location", uri, flags);
  if (path === "") throw new TypeError(`add the object's key to --location=${uri}`);
  return { ...at(""), key: path };
}

/** Refuses a claim or a Secret that does not exist. One that the user may not read passes. */
export async function checkStorage(
  destination: BackupDestination,
  { api, namespace }: CommandContext,
): Promise<void> {
  const { claim, credentialsSecret, caSecret } = storageOf(destination);
  const named = [
    [resources.volumes, claim],
    [resources.secrets, credentialsSecret],
    [resources.secrets, caSecret],
  ] as const;
  for (const [resource, name] of named) {
    if (name === undefined) continue;
    await api.get(resource, namespace, name).catch((error: unknown) => {
      if (isNotFound(error))
        throw new Refusal(`there is no ${resource.kind} ${name} in namespace ${namespace}`);
    });
  }
}
