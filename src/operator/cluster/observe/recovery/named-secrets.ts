/** Reads the Secrets that the manifests of a cluster and its schedules name, for status.afterLoss. */
import { publicKeysIn } from "../../../../backup/index.ts";
import { type KubeApi, KubeError, orUndefined } from "../../../runtime/index.ts";
import {
  apiVersion,
  type EtcdBackupSchedule,
  type EtcdCluster,
  resources,
  type Secret,
} from "../../../types/index.ts";
import { neededSecrets } from "../../objects/index.ts";
import type { ObserveContext } from "../context.ts";
import { textOf } from "../secrets.ts";

/** Has no private key or password. */
export type NamedSecret =
  | { readonly kind: "Missing" }
  /** The operator has made it for a resource, so it is in no manifest. */
  | { readonly kind: "Generated"; readonly owner: string }
  /** `publicKeys` has those of age, by the field of the Secret. They include those of private keys. */
  | { readonly kind: "Given"; readonly publicKeys: Readonly<Record<string, readonly string[]>> };

/** By name. A Secret that is absent here was not read, and counts as sound. */
export type NamedSecrets = ReadonlyMap<string, NamedSecret>;

async function reduceNamedSecret(secret: Secret | undefined): Promise<NamedSecret> {
  if (secret === undefined) return { kind: "Missing" };
  const owner = secret.metadata.ownerReferences?.find((it) => it.apiVersion === apiVersion);
  if (owner !== undefined) return { kind: "Generated", owner: `${owner.kind} ${owner.name}` };
  const fields = Object.keys(secret.data ?? {}).map(async (field) => {
    const text = textOf(secret, field);
    return [field, /age1|AGE-SECRET-KEY-/.test(text) ? await publicKeysIn(text) : []] as const;
  });
  return { kind: "Given", publicKeys: Object.fromEntries(await Promise.all(fields)) };
}

/** How long the answers are kept. A mend is seen sooner than a new fault. */
const soundMs = 5 * 60_000;
const faultyMs = 30_000;

/** Keeps one cluster's answers between reconciles, because the operator watches no Secrets. */
export class NamedSecretReader {
  readonly #api: Pick<KubeApi, "get">;
  #last?: { readonly subject: string; readonly atMs: number; readonly secrets: NamedSecrets };

  constructor(api: Pick<KubeApi, "get">) {
    this.#api = api;
  }

  /** Throws KubeError, unless a Secret is missing or may not be read. */
  async observe(
    cluster: EtcdCluster,
    schedules: readonly EtcdBackupSchedule[],
    { clock, signal }: Pick<ObserveContext, "clock" | "signal">,
  ): Promise<NamedSecrets> {
    const ofRecipients = schedules.flatMap(
      ({ spec }) => spec.encryption?.recipientsSecretRef?.name ?? [],
    );
    const names = [
      ...new Set([...neededSecrets(cluster, schedules).map((it) => it.name), ...ofRecipients]),
    ];
    // A backup for other keys shows that a Secret may have changed.
    const subject = JSON.stringify([names, schedules.map((it) => it.status?.stored?.recipients)]);
    const last = this.#last;
    const keptMs = cluster.status?.afterLoss?.problem === undefined ? soundMs : faultyMs;
    if (last?.subject === subject && clock.nowMs() - last.atMs < keptMs) return last.secrets;
    const secrets = new Map<string, NamedSecret>();
    const read = async (name: string): Promise<void> => {
      try {
        const { namespace } = cluster.metadata;
        const secret = this.#api.get<Secret>(resources.secrets, namespace, name, signal);
        secrets.set(name, await reduceNamedSecret(await orUndefined(secret)));
      } catch (error) {
        if (!(error instanceof KubeError && error.status === 403)) throw error;
      }
    };
    await Promise.all(names.map(read));
    this.#last = { subject, atMs: clock.nowMs(), secrets };
    return secrets;
  }
}
