import assert from "node:assert/strict";
import { test } from "node:test";
import { proxyFromEnvironment } from "../../src/client/proxy.ts";

const HTTPS_PROXY = "http://proxy.example:3128";

test("proxyFromEnvironment() leaves out what NO_PROXY names, as Go does", () => {
  // The first of two is one that the rule exempts, the second one that it does not.
  const cases: [string, [string, number], [string, number]][] = [
    ["", ["localhost", 2379], ["etcd.example", 2379]],
    ["", ["127.0.0.2", 2379], ["10.0.0.1", 2379]],
    ["", ["::1", 2379], ["fd00::1", 2379]],
    ["example.com", ["example.com", 1], ["badexample.com", 1]],
    ["example.com", ["a.Example.com", 1], ["example.com.net", 1]],
    [".example.com", ["a.example.com", 1], ["example.com", 1]],
    ["*.example.com", ["a.b.example.com", 1], ["example.com", 1]],
    ["x, example.com:2379 ,y", ["example.com", 2379], ["example.com", 2380]],
    ["10.1.0.0/16", ["10.1.2.3", 1], ["10.2.0.1", 1]],
    ["10.1.0.1", ["10.1.0.1", 1], ["10.1.0.10", 1]],
    ["10.1.0.1:2379", ["10.1.0.1", 2379], ["10.1.0.1", 2380]],
    ["fd00::/8", ["fd12::1", 1], ["fe80::1", 1]],
    ["[fd00::1]:2379", ["fd00::1", 2379], ["fd00::1", 1]],
    [".svc,.cluster.local", ["quoin.default.svc", 2379], ["svc", 2379]],
  ];
  for (const [NO_PROXY, exempt, proxied] of cases) {
    const find = proxyFromEnvironment({ HTTPS_PROXY, NO_PROXY });
    assert.equal(find?.(...exempt), undefined, `${NO_PROXY}: ${exempt.join(":")}`);
    assert.deepEqual(find?.(...proxied), { host: "proxy.example", port: 3128 }, NO_PROXY);
  }
  assert.equal(proxyFromEnvironment({ HTTPS_PROXY, NO_PROXY: "*" })?.("a.b", 1), undefined);
});

test("proxyFromEnvironment() reads the proxy's address and user", () => {
  const find = (https_proxy: string) => proxyFromEnvironment({ https_proxy })?.("etcd.example", 1);
  assert.equal(proxyFromEnvironment({ HTTP_PROXY: HTTPS_PROXY }), undefined);
  assert.deepEqual(find("proxy.example"), { host: "proxy.example", port: 80 });
  assert.deepEqual(find("10.0.0.1:3128"), { host: "10.0.0.1", port: 3128 });
  assert.deepEqual(find("http://[fd00::1]:3128/"), { host: "fd00::1", port: 3128 });
  assert.deepEqual(find("http://me:p%40ss@proxy.example:1"), {
    host: "proxy.example",
    port: 1,
    authorization: `Basic ${Buffer.from("me:p@ss").toString("base64")}`,
  });
  assert.throws(() => find("http://a b"), /HTTPS_PROXY .*address/);
});
