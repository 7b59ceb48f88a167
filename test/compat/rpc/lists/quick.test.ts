// An API server's lists after a restart of its controllers. `routes.test.ts` has the other cases.

import { test } from "node:test";
import { needsEtcd } from "../../proxy/rig.ts";
import { compare } from "./rig.ts";

test("twenty lists of 20 MB on one connection are served, as by etcd", needsEtcd, (t) =>
  compare(t, {}, [{ reads: 20 }]),
);
