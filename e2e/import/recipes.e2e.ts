// The plugin moves clusters whose certificates follow the recipes of Kubernetes' manual. The old
// members and the clients keep theirs, and the new members get theirs from the same CA.

import { recipes } from "../../rigs/tls/certificate-recipes.ts";
import { assertMoves, scenario } from "./scenario.ts";

for (const [name, recipe] of Object.entries(recipes)) {
  scenario(
    `etcd 3.7 moves in with the certificates of the ${name} recipe`,
    { name, version: "3.7", replicas: 3, recipe },
    (scene) => assertMoves(scene, () => scene.cluster.plugin("--yes", "--ca-secret=etcd-ca")),
  );
}
