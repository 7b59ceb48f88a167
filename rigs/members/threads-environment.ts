// Lets any test of real processes run with client threads (docs/testing.md#client-threads).

/** With QUOIN_TEST_THREADS=N, a member has N client threads, and they get every connection. */
export function threadsEnvironment(): Record<string, string> {
  const threads = process.env["QUOIN_TEST_THREADS"];
  if (threads === undefined) return {};
  return { ETCD_QUOIN_CLIENT_THREADS: threads, ETCD_QUOIN_MAIN_THREAD_CONNECTIONS: "0" };
}
