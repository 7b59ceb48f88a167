// The plugin replaces a lone member, which is the default of Bitnami's chart.

import { assertMoves, scenario } from "./import/scenario.ts";

scenario(
  "one old member becomes one new member",
  { name: "single", version: "3.5", replicas: 1 },
  (scene) => assertMoves(scene, () => scene.cluster.plugin("--yes", "--skip-backup")),
);
