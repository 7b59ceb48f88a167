// Turns the choices in a status' text into what a user would do. Commands are pasted as they stand.

import { type BootstrapRestore, resources } from "../../../src/operator/types/index.ts";
import { merged } from "../advice/merge-patch.ts";
import { bucket, editSchedule, scheduleTo, setRestore } from "./files.ts";
import type { Owner } from "./owner.ts";

/**
 * What the user wants of a cluster that waits.
 * - any: to get it running, by whatever the status offers.
 * - newest: to give up no data, if the status offers that.
 * - copy: to have another Kubernetes' data, and to share its storage.
 * - apart: to keep away from another Kubernetes' storage.
 * - nothing: the user does not act.
 */
export type Intent = "any" | "newest" | "copy" | "apart" | "nothing";

export interface Choice {
  /** Only `consent` allows other data than the newest, and `site` allows another Kubernetes' data. */
  readonly kind: "consent" | "site" | "apart" | "mend" | "new";
  readonly text: string;
  take(): void;
}

type Reading = (owner: Owner, ...groups: string[]) => Omit<Choice, "text"> | undefined;

const mend = (take: () => unknown): Omit<Choice, "text"> => ({ kind: "mend", take });

function patchRestore({ files }: Owner, patch: object): void {
  setRestore(files, merged(files.cluster.bootstrap?.restore, patch) as BootstrapRestore);
}

/** Some consents stay in Git. */
function annotate(owner: Owner, name: string, value: string): void {
  const { api, cluster } = owner.namespace;
  if (cluster === undefined) return;
  const annotations = { ...cluster.metadata.annotations, [name]: value };
  api.put(resources.etcdClusters, { ...cluster, metadata: { ...cluster.metadata, annotations } });
  if (owner.scene.world.random.chance(70)) owner.files.annotations[name] = value;
  else delete owner.files.annotations[name];
}

const readings: readonly (readonly [RegExp, Reading])[] = [
  [
    /^- .*kubectl -n shop annotate etcdcluster orders (\S+?)=(\S+) --overwrite$/gm,
    (owner, name = "", value = "") => ({
      kind: value.split(",").at(-1)?.startsWith("lost-site") ? "site" : "consent",
      take: () => annotate(owner, name, value),
    }),
  ],
  [
    /^- .*kubectl -n shop patch etcdcluster orders --type=merge -p '(.*)'$/gm,
    (owner, body = "") => mend(() => patchRestore(owner, JSON.parse(body).spec.bootstrap.restore)),
  ],
  [
    /^- (?:source\.location\.lineage: \w+ or )?source\.(history|location\.key): (\S+) .*$/gm,
    (owner, field, value = "") => {
      const { ifNoBackup, source: old } = owner.files.cluster.bootstrap?.restore ?? {};
      const source = field === "history" ? { history: value } : { location: { key: value } };
      // The API server would refuse that.
      if (ifNoBackup === "StartEmpty" || (source.location && !old?.location)) return undefined;
      return { kind: "consent", take: () => patchRestore(owner, { source }) };
    },
  ],
  [
    /^- .*remove spec\.bootstrap\.restore\b(?!\.).*/gm,
    ({ files }) => ({ kind: "new", take: () => setRestore(files, undefined) }),
  ],
  [
    /^- .*give a location without a key/gm,
    (owner) => mend(() => patchRestore(owner, { source: { location: { key: null } } })),
  ],
  [
    /^- .*give its storage as source\.location/gm,
    (owner) =>
      mend(() =>
        patchRestore(owner, { source: { scheduleRef: null, location: bucket("production") } }),
      ),
  ],
  [
    /secret "(.*?)" not found/g,
    ({ files, safe }, name = "") =>
      mend(() => Object.assign(files.secrets, { [name]: safe[name] })),
  ],
  [
    /a recipient's private key (to the Secret )?in .*spec.bootstrap.restore.encryption.identitySecretRef/g,
    (owner) =>
      mend(() => {
        const name = Object.keys(owner.safe).findLast((it) => it.startsWith("key-")) ?? "";
        Object.assign(owner.files.secrets, { [name]: owner.safe[name] });
        patchRestore(owner, { encryption: { identitySecretRef: { name } } });
      }),
  ],
  [
    /^- .*(create a schedule whose clusterRef names orders|add a schedule with a bucket)/gm,
    ({ files }) =>
      mend(() => Object.assign(files.schedules, { third: scheduleTo(bucket("production")) })),
  ],
  [
    /^- .*a prefix of their own/gm,
    (owner) => ({
      kind: "apart",
      take() {
        for (const name in owner.files.schedules)
          editSchedule(owner.files, name, { destination: bucket(`${owner.owner}-${name}`) });
      },
    }),
  ],
];

const preferred: Readonly<Record<Intent, readonly Choice["kind"][][]>> = {
  any: [["consent", "site", "mend", "new"]],
  newest: [["mend", "site"], ["new"], ["consent"]],
  copy: [["mend", "site"], ["new"], ["consent"]],
  apart: [["apart"], ["mend", "site", "consent", "new"]],
  nothing: [],
};

/** The choices in `message` that suit the intent best. What the user has tried comes last. */
export function choicesIn(message: string, owner: Owner, intent: Intent): Choice[] {
  const all = readings.flatMap(([pattern, read]) =>
    [...message.matchAll(pattern)].flatMap(([text, ...groups]) => {
      const choice = read(owner, ...groups);
      return choice ? [{ ...choice, text }] : [];
    }),
  );
  const suitable = preferred[intent].map((kinds) => all.filter((it) => kinds.includes(it.kind)));
  const isNew = ({ text }: Choice): boolean => !owner.start.taken.some((it) => it.text === text);
  const groups = [...suitable.map((it) => it.filter(isNew)), ...suitable];
  return groups.find((it) => it.length > 0) ?? [];
}
