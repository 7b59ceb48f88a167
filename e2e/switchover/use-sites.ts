import { after } from "node:test";
import {
  createNamespace,
  deleteNamespace,
  TestCluster,
  TestS3,
  useNamespace,
} from "../rig/index.ts";
import { bucket, TwoSites } from "./two-sites.ts";

/** Starts a source and its standby before a file's tests, and removes them afterwards. */
export function useSites(
  source: string,
  standby: string,
  name: string,
  replicas: number,
): TwoSites {
  let s3: TestS3 | undefined;
  const other = `e2e-${standby}`;
  const namespace = useNamespace(source, async () => {
    s3 = await TestS3.start([bucket]);
    await createNamespace(other);
    await sites.start(s3, { replicas, storage: { size: "1Gi" } });
  });
  const sites = new TwoSites(new TestCluster(namespace, name), new TestCluster(other, name));
  after(() => Promise.all([sites[Symbol.asyncDispose](), s3?.stop(), deleteNamespace(other)]));
  return sites;
}
