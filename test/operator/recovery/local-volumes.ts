/** A member that waits for a node, and its PersistentVolume. */
import type { V1NodeSelectorTerm } from "@kubernetes/client-node";
import type { ObservedMember } from "../../../src/operator/cluster/observe/types.ts";
import { reduceVolume } from "../../../src/operator/cluster/observe/workloads/reduce.ts";

const claim = { name: "data-m", namespace: "default", uid: "claim" };

export const pendingMember = (podUid = "pod"): ObservedMember => ({
  name: "m",
  volume: reduceVolume(
    {
      apiVersion: "v1",
      kind: "PersistentVolumeClaim",
      metadata: claim,
      spec: { volumeName: "disk" },
    },
    "",
  ),
  pod: {
    uid: podUid,
    unschedulable: true,
    ready: false,
    deleting: false,
    digest: "",
    justCreatedOrDeleted: false,
    restarts: 0,
  },
});

export const localVolume = (nodeSelectorTerms: V1NodeSelectorTerm[], claimRef: object = claim) => ({
  apiVersion: "v1",
  kind: "PersistentVolume",
  metadata: { name: "disk" },
  spec: {
    capacity: { storage: "1Gi" },
    accessModes: ["ReadWriteOnce"],
    local: { path: "/disk" },
    claimRef,
    nodeAffinity: { required: { nodeSelectorTerms } },
  },
});
