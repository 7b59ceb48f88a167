// The flags of the walk's commands, from the examples in docs/systemd.md and in the help.

export type Draw = <T>(all: readonly T[]) => T;

export interface SaveFlags {
  /** Without it, the backups have the default name. */
  readonly cluster: string | undefined;
  /** `--lineage` and `--schedule`. */
  readonly labels: string;
  readonly rest: string;
}

export interface Flags {
  readonly nightly: SaveFlags;
  /** What an admin types now and then. */
  readonly byHand: readonly SaveFlags[];
  /** The retention of the second storage. */
  readonly copyRules: string;
}

/** With `fixed` and `default`, every save has the same flags. */
export type Setting = "fixed" | "default" | "drawn";

export const nameOf = ({ cluster }: SaveFlags): string => cluster ?? "default/etcd";

/** The examples keep seven days. With two, a short walk reaches retention. */
export const keptDays = 2;

export const daily = `--keep-daily=${keptDays}`;
export const unnamed = { cluster: undefined, labels: "" };
const named = { cluster: "prod/orders", labels: "" };
export const labelled = {
  cluster: "prod/orders",
  labels: "--lineage=orders --schedule=prod/nightly",
};

const rules = [daily, daily, "--keep-last=1", "--keep-daily=7 --keep-weekly=4"];
const checks = ["", "", "--verify=Checksum", "--verify=Checksum", "--verify=None"];

export function drawFlags(setting: Setting, pick: Draw): Flags {
  const copyRules = pick(["", "--keep-monthly=12", daily, "--keep-last=1"]);
  if (setting !== "drawn") {
    const names = setting === "fixed" ? labelled : unnamed;
    return { nightly: { ...names, rest: `--verify=Checksum ${daily}` }, byHand: [], copyRules };
  }
  const nightly = {
    ...pick([unnamed, unnamed, named, labelled]),
    rest: `${pick(checks)} ${pick(rules)}`,
  };
  const byHand = [unnamed, { ...unnamed, cluster: nightly.cluster }].flatMap((names) =>
    ["", "", "--verify=None", "--verify=Restore --keep-daily=7"].map((rest) => ({
      ...names,
      rest,
    })),
  );
  return { nightly, byHand, copyRules };
}

export interface RestoreFlags {
  /** etcd's data is always made by its own etcdutl. */
  readonly tool: "quoin" | "etcdutl";
  readonly hasBump: boolean;
  readonly hasOldToken: boolean;
}

export const asInTheManual: RestoreFlags = { tool: "etcdutl", hasBump: true, hasOldToken: false };

export const drawRestoreFlags = (pick: Draw): RestoreFlags => ({
  tool: pick(["quoin", "etcdutl"] as const),
  hasBump: pick([true, false]),
  hasOldToken: pick([true, false]),
});
