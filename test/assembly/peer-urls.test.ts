import assert from "node:assert/strict";
import dns from "node:dns/promises";
import { mock, test } from "node:test";
import { listedPeerUrls } from "../../src/assembly/network/peer-urls.ts";

const hosts: Record<string, string> = {
  a: "10.0.0.1",
  b: "10.0.0.1",
  six: "fd00::1",
  localhost: "127.0.0.1",
};
const lookup = mock.method(dns, "lookup", async (host: string) => {
  if (hosts[host] === undefined) throw new Error("ENOTFOUND");
  return [{ address: hosts[host] }];
});

async function isAccepted(advertised: string, listed: string): Promise<boolean> {
  const member = { name: "m", dataDir: "", initialClusterToken: "", peerUrls: [advertised] };
  return (await listedPeerUrls({ ...member, initialCluster: `m=${listed}` })).join() === listed;
}

test("equal URLs are not resolved", async () => {
  assert.equal(await isAccepted("http://a:1", "http://a:1"), true);
  assert.equal(lookup.mock.callCount(), 0);
});

test("a host name equals its address, and other names of that address", async () => {
  assert.equal(await isAccepted("http://a:1", "http://10.0.0.1:1"), true);
  assert.equal(await isAccepted("http://10.0.0.1:1", "http://a:1"), true);
  assert.equal(await isAccepted("https://a:1", "https://b:1"), true);
  assert.equal(await isAccepted("http://six:1", "http://[fd00::1]:1"), true);
});

test("another address, port or scheme differs, and so do unknown names and localhost", async () => {
  assert.equal(await isAccepted("http://a:1", "http://10.0.0.2:1"), false);
  assert.equal(await isAccepted("http://a:1", "http://10.0.0.1:2"), false);
  assert.equal(await isAccepted("https://a:1", "http://10.0.0.1:1"), false);
  assert.equal(await isAccepted("http://x:1", "http://y:1"), false);
  assert.equal(await isAccepted("http://localhost:1", "http://127.0.0.1:1"), false);
});
