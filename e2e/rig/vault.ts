// A namespace with a bucket that outlives it.

import { after } from "node:test";
import { useNamespace } from "./on-cluster.ts";
import { TestS3 } from "./s3.ts";

const bucket = "vault";

interface Vault {
  readonly namespace: string;
  /** Puts the bucket's credentials into the namespace. Repeat it when the namespace is new. */
  putSecret(): Promise<string>;
  destination(prefix?: string): ReturnType<TestS3["destination"]>;
}

/** Replaces `useNamespace`. The bucket exists from the first test on. */
export function useVault(name: string): Vault {
  let s3: TestS3;
  const namespace = useNamespace(name, async () => {
    s3 = await TestS3.start([bucket]);
  });
  after(() => s3?.stop());
  return {
    namespace,
    putSecret: () => s3.putSecret(namespace),
    destination: (prefix) => s3.destination(bucket, prefix),
  };
}
