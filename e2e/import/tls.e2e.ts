// The plugin moves a plain StatefulSet with mutual TLS. Clients keep their certificates and their CA.

import { assertMoves, scenario } from "./scenario.ts";

scenario(
  "etcd 3.7 moves in with mutual TLS",
  { name: "tls", version: "3.7", replicas: 3 },
  (scene) => assertMoves(scene, () => scene.cluster.plugin("--yes", "--ca-secret=etcd-ca")),
);
