// The flags that describe a new member, shared by `init` and `snapshot restore`.

import { type FlagSpec, type Invocation, stringFlag } from "../../../cli/index.ts";

/** The data directory and identity of a new member. */
export interface NewMember {
  readonly dataDir: string;
  readonly name: string;
  readonly initialCluster: string;
  readonly initialClusterToken: string;
  readonly peerUrls: readonly string[];
}

export const newMemberFlags: readonly FlagSpec[] = [
  stringFlag("data-dir", "data directory to create"),
  stringFlag("name", "name of the member", "default"),
  stringFlag(
    "initial-cluster",
    "members as name=peer-url, separated by commas",
    "default=http://localhost:2380",
  ),
  stringFlag("initial-cluster-token", "token of the cluster", "etcd-cluster"),
  stringFlag(
    "initial-advertise-peer-urls",
    "the member's peer URLs, separated by commas",
    "http://localhost:2380",
  ),
];

export function newMember({ flags }: Invocation): NewMember {
  const name = flags.string("name");
  return {
    dataDir: flags.string("data-dir") || `${name}.etcd`,
    name,
    initialCluster: flags.string("initial-cluster"),
    initialClusterToken: flags.string("initial-cluster-token"),
    peerUrls: flags.string("initial-advertise-peer-urls").split(","),
  };
}
