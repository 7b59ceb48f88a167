/** Plans the permissions of one role. */

import { keyRange } from "../../../client/index.ts";
import { toLatin1 } from "../../../lib/bytes/bytes.ts";
import { quoted } from "../../../lib/text/quoted.ts";
import type { AuthChange, Grant, StoredAuth } from "../../etcd/index.ts";
import {
  type EtcdRole,
  explainStop,
  type KeyPermission,
  type Message,
  nameInCluster,
} from "../../types/index.ts";
import { type AuthTask, stalled } from "./types.ts";

/** New permissions are granted before old ones are revoked, so a key in both stays accessible. */
export function planRole(subject: EtcdRole, stored: StoredAuth): AuthTask {
  const role = nameInCluster(subject);
  const wanted = wantedGrants(subject.spec.permissions ?? []);
  if (!(wanted instanceof Map)) {
    return { subject, steps: [], summary: stalled("InvalidSpec", wanted) };
  }
  const present = Map.groupBy(stored.roles.get(role) ?? [], rangeKey);
  const steps: AuthChange[] = stored.roles.has(role) ? [] : [{ kind: "addRole", role }];
  for (const [range, grant] of wanted) {
    const found = present.get(range) ?? [];
    if (found.length > 0 && found.every(({ access }) => access === grant.access)) continue;
    // etcd may store a range twice. A grant then changes at most one of the two.
    if (found.length > 1) steps.push({ kind: "revoke", role, grant });
    steps.push({ kind: "grant", role, grant });
  }
  for (const [range, [grant]] of present) {
    if (grant !== undefined && !wanted.has(range)) steps.push({ kind: "revoke", role, grant });
  }
  const message = `role ${quoted(role)} has the specified permissions`;
  return { subject, steps, summary: { state: "Ready", reason: "Applied", message } };
}

const rangeKey = ({ key, end }: Grant): string => JSON.stringify([key, end]);

/** One grant for each range, or what is wrong with a permission. */
function wantedGrants(permissions: readonly KeyPermission[]): Map<string, Grant> | Message {
  const grants = new Map<string, Grant>();
  for (const [index, permission] of permissions.entries()) {
    const grant = grantOf(permission);
    if (grant.end !== "" && grant.end !== "\0" && grant.end <= grant.key) {
      const { from = "", to = "" } = permission.range ?? {};
      return explainStop(
        `the range from ${quoted(from)} to ${quoted(to)} has no keys`,
        `set spec.permissions[${index}].range.to to a key after ${quoted(from)}`,
      );
    }
    const other = grants.get(rangeKey(grant))?.access ?? grant.access;
    grants.set(rangeKey(grant), other === grant.access ? grant : { ...grant, access: "READWRITE" });
  }
  return grants;
}

const accesses = { Read: "READ", Write: "WRITE", ReadWrite: "READWRITE" } as const;

function grantOf({ access, key = "", prefix, range }: KeyPermission): Grant {
  const span = range?.to === undefined ? { fromKey: range !== undefined } : { rangeEnd: range.to };
  const bytes =
    prefix === undefined ? keyRange(range?.from ?? key, span) : keyRange(prefix, { prefix: true });
  return { access: accesses[access], key: toLatin1(bytes.key), end: toLatin1(bytes.rangeEnd) };
}
