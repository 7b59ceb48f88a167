/** `quoin util v2-copy`: copies the v2 tree from one cluster to another. */

import { attempt, type Command, exactArgs, type Invocation } from "../../../cli/index.ts";
import { KeyError, Keys } from "../../../client/v2/index.ts";
import { flag } from "../../v2/command.ts";
import {
  isInOrderKey,
  loginOf,
  openV2,
  type SourceNode,
  secondsUntil,
  TreeWalk,
  tlsFilesOf,
  tlsFlags,
  treeFlags,
} from "./v2-tree.ts";

const notAFile = 102;

export const v2Copy: Command = {
  use: "v2-copy --from {URL} [options]",
  flags: [
    { ...flag("strings", "from", "client URLs of the cluster to read from"), required: true },
    ...tlsFlags("from-", "--from"),
    flag("string", "from-user", "name[:password] of a v2 user of --from"),
    flag("string", "user", "name[:password] of a v2 user of --endpoints"),
    ...treeFlags,
  ],
  checkArgs: exactArgs(0),
  run: (invocation) => attempt(copyTree(invocation)),
};

async function copyTree(it: Invocation): Promise<void> {
  const { flags, out } = it;
  using from = openV2(flags.strings("from"), tlsFilesOf(it, "from-"), loginOf(it, "from-user"));
  using to = openV2(flags.strings("endpoints"), tlsFilesOf(it, ""), loginOf(it, "user"));
  const destination = new Keys(to);
  const { node: root } = await destination.get("/", { quorum: true });
  if (root.nodes !== undefined && !flags.bool("overwrite")) {
    throw new Error("the destination has v2 keys already; add --overwrite to write over them");
  }
  let hasInOrderKeys = false;
  const walk = new TreeWalk(new Keys(from), (node) => {
    hasInOrderKeys ||= isInOrderKey(node);
    return write(destination, node);
  });
  const sourceIndex = await walk.run(it);
  out.text(`Copied ${walk.keys} keys and ${walk.directories} directories.\n`);
  out.text("Not copied: users, roles, and names that begin with _ and are not in --hidden.\n");
  const { index } = await destination.get("/", { quorum: true });
  if (hasInOrderKeys && index < sourceIndex) {
    out.error(
      `Warning: the v2 index is ${index} here and ${sourceIndex} at the source, so new in-order keys may sort before the copied ones. ` +
        `To raise it, save a snapshot and restore it with --bump-revision=${sourceIndex} --mark-compacted.\n`,
    );
  }
}

async function write(destination: Keys, node: SourceNode): Promise<void> {
  const { key, value, expiresMs } = node;
  const ttl = secondsUntil(expiresMs);
  try {
    await destination.set(key, value, { ttl });
  } catch (error) {
    const isDirectory = error instanceof KeyError && error.code === notAFile;
    if (!isDirectory || value !== undefined) throw error;
    await destination.set(key, undefined, { ttl, prevExist: true });
  }
}
