// The story that both forms of the demo tell: a cluster, a backup, an archive of later writes,
// a disaster and a restore.

import { type Command, type RunOptions, run, say, show, step } from "./narrator.ts";

/** The part of the story that differs between Kubernetes and plain processes. */
export interface Form {
  /** Resolves when three members serve. */
  start(): Promise<void>;
  /** Resolves when a member was started from the stored backup, and had the cluster's data. */
  backUp(): Promise<void>;
  /** Resolves when the archive of the log has every write that was acknowledged before the call. */
  archive(): Promise<void>;
  /** Resolves when no member and no member's disk is left. */
  destroy(): Promise<void>;
  /** Resolves when three new members serve. */
  restore(): Promise<void>;
  /** The command that runs etcdctl with the cluster's endpoints and certificates. */
  readonly etcdctl: Command;
  readonly etcdctlOptions: RunOptions;
}

const orders = 100;

/** Rejects if a step fails, or if the restored cluster has other data or the old identity. */
export async function tell(form: Form): Promise<void> {
  const shown = (...args: string[]): Promise<string> =>
    show([...form.etcdctl, ...args], form.etcdctlOptions);
  const quiet = (args: string[], input = ""): Promise<string> =>
    run([...form.etcdctl, ...args], { ...form.etcdctlOptions, input });
  const contents = async (): Promise<Contents> =>
    parseContents(await quiet(["get", "--prefix", "", "--write-out=json"]));

  await step("Start three members with TLS", async () => {
    await form.start();
    await shown("member", "list");
  });
  await step("Write keys", async () => {
    const puts = Array.from({ length: orders }, (_, i) => `put orders/${i} paid\n`);
    await quiet(["txn"], `\n${puts.join("")}\n\n`);
    say(`One transaction wrote ${orders} keys.`);
  });
  await step("Take a backup, and verify it by a trial restore", () => form.backUp());
  const before = await step("Write a key that only the archive of the log gets", async () => {
    await shown("put", "greeting", `hello from ${new Date().toTimeString().slice(0, 8)}`);
    await form.archive();
    return contents();
  });
  await step("Destroy all members and their disks", () => form.destroy());
  await step("Restore under a new cluster token", () => form.restore());
  await step("Read the data back", async () => {
    await shown("get", "greeting");
    await shown("member", "list");
    say(compare(before, await contents()));
  });
}

export interface Contents {
  /** Hexadecimal. */
  readonly clusterId: string;
  /** Keys with their values and revisions, as etcdctl prints them. */
  readonly kvs: readonly unknown[];
}

function parseContents(json: string): Contents {
  // The ID has more digits than JSON.parse keeps.
  const id = /"cluster_id":(\d+)/.exec(json)?.[1] ?? "";
  const { kvs = [] } = JSON.parse(json) as { kvs?: unknown[] };
  return { clusterId: BigInt(id).toString(16), kvs };
}

/** Describes a successful restore. Throws if the restore was not successful. */
export function compare(before: Contents, after: Contents): string {
  if (JSON.stringify(after.kvs) !== JSON.stringify(before.kvs)) {
    throw new Error(
      `the ${after.kvs.length} restored keys differ from the ${before.kvs.length} that were backed up`,
    );
  }
  if (after.clusterId === before.clusterId) {
    throw new Error(`the restored cluster still has the ID ${before.clusterId}`);
  }
  return `All ${after.kvs.length} keys have their values and revisions. The cluster ID was ${before.clusterId}, and is now ${after.clusterId}.`;
}
