// How the gRPC proxy's calls, and the proxy itself, end.

import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { quoin } from "../../../rigs/members/member.ts";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import { until } from "../../../rigs/until.ts";
import { Client } from "../../../src/client/index.ts";
import { v3lockpb } from "../../../src/proto/index.ts";
import { ours, refusal, scratch, startCluster, startProxy } from "./rig.ts";

test("a client that gives up a lock leaves its queue, and SIGTERM ends the proxy", async (t) => {
  const [member = assert.fail()] = await startCluster(t, quoin);
  const flags = ["--auto-tls", `--data-dir=${scratch(t)}`];
  const { address, child } = await startProxy(t, ours, "grpc-proxy", [member.endpoint], flags);
  const tls = { insecureSkipVerify: true };
  using client = new Client({ endpoints: [address], tls, requestTimeoutMs: 60_000 });
  const { encodeLockRequest: encode, decodeLockResponse: decode } = v3lockpb;
  const method = { path: "/v3lockpb.Lock/Lock", idempotent: false, encode, decode };
  const lock = async (signal = t.signal): Promise<unknown> => {
    const { id: lease } = await client.lease.grant(600);
    return client.call(method, { name: Buffer.from("job"), lease }, { signal });
  };
  const queued = (count: number): Promise<boolean> =>
    until(
      `${count} keys`,
      async () => (await client.kv.get("job/", { prefix: true })).count === count,
    );
  await lock();
  const leaving = new AbortController();
  const left = assert.rejects(lock(leaving.signal));
  await queued(2);
  leaving.abort();
  await left;
  await queued(1);

  const cut = assert.rejects(lock(), { code: "Unavailable" });
  await queued(2);
  child.kill("SIGTERM");
  assert.deepEqual(await once(child, "exit"), [null, "SIGTERM"]);
  await cut;
});

test("a watch that requires a leader ends without one", async (t) => {
  const [first = assert.fail(), second = assert.fail()] = await startCluster(t, quoin, 2);
  const { url } = await startProxy(t, ours, "grpc-proxy", [first.endpoint]);
  using client = new Client({ endpoints: [url] });
  const watch = () => client.watch.watch("k", { requireLeader: true, timeoutMs: 120_000 });
  const watches = [watch(), watch()];
  for (const each of watches) await each.next();
  await second.stop("SIGKILL");
  for (const each of watches) await assert.rejects(each.next(), { etcd: "NoLeader" });
  assert.equal((await fetch(`${url}/health`)).status, 503);
});

test("a mistake is refused with its value and what to do", async (t) => {
  const mistakes: [string, RegExp][] = [
    ["--resolver-prefix=proxies", /--resolver-prefix .*not supported.*\. \w/],
    [
      "--experimental-serializable-ordering",
      /--experimental-serializable-ordering is not supported/,
    ],
    ["--namespac=a", /Did you mean --namespace/],
    ["--namespace a b", /unexpected argument "b"/],
    ["--endpoints=ftp://m1:1", /--endpoints has "ftp:\/\/m1:1"/],
    ["--metrics-addr=127.0.0.1:1", /--metrics-addr has "127.0.0.1:1". Write a URL/],
    ["--trusted-ca-file=ca.crt", /--trusted-ca-file asks for TLS/],
    ["--cert-file=no.crt --key-file=no.key", /no\.crt/],
    ["--cacert=no.crt", /open no.crt: no such file/],
    ["--tls-min-version=1.3", /"1.3" .must be one of: TLS1.2, TLS1.3.. Check --tls-min-version/],
  ];
  const [port] = await freePorts(1);
  const line = `grpc-proxy start --listen-addr=127.0.0.1:0 --endpoints=127.0.0.1:${port}`;
  for (const [flags, expected] of mistakes) {
    const output = await refusal(t, ours, `${line} ${flags}`);
    assert.match(output, expected);
    assert.doesNotMatch(output, /\n +at /);
  }
});
