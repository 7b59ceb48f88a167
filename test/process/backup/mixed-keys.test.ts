// Post-quantum and classic recipients together.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  generateHybridIdentity,
  generateX25519Identity,
  identityToRecipient,
} from "age-encryption";
import { quoin } from "../../../rigs/members/member.ts";
import { Site } from "../undo/rig.ts";

test("the mix is refused for a first backup, and goes on with a warning where it is in use", async () => {
  await using site = await Site.start(quoin);
  const keys = [await generateHybridIdentity(), await generateX25519Identity()];
  const recipients = await Promise.all(keys.map((key) => identityToRecipient(key)));
  const save =
    `quoin backup save --directory=${site.folder} --cluster=ns/orders --lineage=one ` +
    `--endpoints=${site.member.endpoint} --encrypt-to=${recipients.join()}`;
  const { stdout } = await site.run(`${save} --backup=ns/first`, 3);
  assert.match(JSON.parse(stdout).message, /^Nothing was stored: post-quantum/);
  for (const owner of ["--backup=ns/nightly --schedule=ns/s", "--backup=ns/safety"]) {
    const { stdout, stderr } = await site.run(`${save} ${owner}`);
    assert.match(JSON.parse(stdout).message, /^Stored .* post-quantum/);
    assert.match(stderr, /"warn".*post-quantum/);
  }
});
