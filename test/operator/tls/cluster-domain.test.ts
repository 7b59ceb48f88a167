// Tests how the DNS domain is found.

import assert from "node:assert/strict";
import { test } from "node:test";
import { domainOfResolvConf } from "../../../src/operator/cluster-domain.ts";

test("domainOfResolvConf() finds the domain in a pod's search list, and none in other lists", () => {
  for (const [line, domain] of [
    ["search ops.svc.corp.test svc.corp.test corp.test example.com", "corp.test"],
    ["search svc.svc.corp.test svc.corp.test corp.test", "corp.test"],
    ["search ops.svc.svc.test svc.svc.test svc.test test", "svc.test"],
    ["search\tops.svc.K8s. svc.K8s. K8s.", "k8s"],
    ["search svc.example.com example.com", undefined],
    ["# search ops.svc.corp.test svc.corp.test corp.test", undefined],
    ["search .", undefined],
  ]) {
    assert.equal(domainOfResolvConf(`nameserver ::1\n${line}\noptions ndots:5\n`), domain, line);
  }
});
