/** `quoin util v2-to-v3`: copies the v2 tree to v3 keys. */

import { attempt, type Command, exactArgs, type Invocation } from "../../../cli/index.ts";
import { Client } from "../../../client/index.ts";
import { Keys } from "../../../client/v2/index.ts";
import { flag } from "../../v2/command.ts";
import {
  loginOf,
  openV2,
  requestTimeoutMs,
  secondsUntil,
  TreeWalk,
  tlsFilesOf,
  treeFlags,
} from "./v2-tree.ts";

export const v2ToV3: Command = {
  use: "v2-to-v3 --prefix {prefix} [options]",
  flags: [
    {
      ...flag("string", "prefix", "the v2 key /a/b becomes the v3 key PREFIX/a/b"),
      required: true,
    },
    flag("string", "v2-user", "name[:password] of a v2 user"),
    flag("string", "user", "name[:password] of a v3 user"),
    ...treeFlags,
  ],
  checkArgs: exactArgs(0),
  run: (invocation) => attempt(copyToV3(invocation)),
};

async function copyToV3(it: Invocation): Promise<void> {
  const { flags, out } = it;
  const prefix = flags.string("prefix").replace(/\/$/, "");
  const tls = tlsFilesOf(it, "");
  using v2 = openV2(flags.strings("endpoints"), tls, loginOf(it, "v2-user"));
  const [name, ...password] = loginOf(it, "user")?.split(":") ?? [];
  using v3 = new Client({
    endpoints: v2.endpoints,
    requestTimeoutMs,
    ...(Object.keys(tls).length === 0 ? {} : { tls }),
    ...(name === undefined ? {} : { user: { name, password: password.join(":") } }),
  });
  const source = new Keys(v2);
  // This fails at once if the server is down, where the v3 client would wait for it.
  await source.get("/");
  const { count } = await v3.kv.get(`${prefix}/`, { prefix: true, countOnly: true });
  if (count > 0 && !flags.bool("overwrite")) {
    throw new Error(`${count} v3 keys begin with ${prefix}/; add --overwrite to write over them`);
  }
  const walk = new TreeWalk(source, async ({ key, value, removedMs }) => {
    if (value === undefined) return;
    // Each key gets its own lease, so that its owner can renew it without renewing other keys.
    const ttl = secondsUntil(removedMs);
    const options = ttl === undefined ? {} : { lease: (await v3.lease.grant(ttl)).id };
    await v3.kv.put(prefix + key, value, options);
  });
  await walk.run(it);
  out.text(`Copied ${walk.keys} keys to ${prefix}/.\n`);
  out.text("Not copied: empty directories, and names that begin with _ and are not in --hidden.\n");
}
