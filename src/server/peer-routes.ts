/**
 * Handles the requests on the peer port other than Raft's. Source: etcd api/etcdhttp/peer.go,
 * lease/leasehttp/http.go.
 */
import type { TimeToLive } from "../core/lease/index.ts";
import { membersJson, serverVersion } from "../core/membership/index.ts";
import type { MemberId } from "../core/types.ts";
import { quoinVersion } from "../lib/version.ts";
import { EtcdError, leasepb, ProtoError, rpcpb } from "../proto/index.ts";
import type { ClientCredentials } from "./auth/index.ts";
import type { Caller } from "./caller.ts";
import { byteNameCapability, lockCapability } from "./capabilities.ts";
import { handoverCapability } from "./cluster/handovers.ts";
import { renewBatch } from "./leases/lease-forwarding.ts";
import type { Member } from "./member.ts";
import type { Reply } from "./requests.ts";
import { copyCapability } from "./snapshots/copy.ts";
import { quotaCapability } from "./tenants/quotas.ts";
import { decodeForwarded, v2Capability } from "./v2/index.ts";

interface Answer {
  readonly status: number;
  readonly contentType: string;
  readonly body: string | Uint8Array;
}

interface Question {
  readonly body: Uint8Array;
  readonly caller?: Caller;
}

interface PromoteQuestion {
  /** The token of the client whose request was forwarded. */
  readonly authorization?: string | undefined;
}

const json = (body: string, status = 200): Answer => ({
  status,
  contentType: "application/json",
  body,
});
const text = (status: number, body: string): Answer => ({
  status,
  contentType: "text/plain; charset=utf-8",
  body: `${body}\n`,
});
const protobuf = (body: Uint8Array): Answer => ({
  status: 200,
  contentType: "application/protobuf",
  body,
});

/** Only the peer port adds `capabilities`. */
export const versionJson = (
  member: Member,
  capabilities?: Readonly<Record<string, string>>,
): string =>
  JSON.stringify({
    etcdserver: serverVersion,
    etcdcluster: member.clusterVersion ?? "not_decided",
    storage: member.storageVersion,
    // Not in etcd. The operator needs it, because all releases report the same etcd version.
    quoin: quoinVersion,
    ...capabilities,
  });

/** Read by the other voters' MemoryAlarm. */
const memoryReport = (member: Member) => (member.memory.isFull() ? { memory: "full" } : {});

/** Handlers for everything on the peer port except Raft. They implement PeerRoutes of src/peer. */
export function memberRoutes(member: Member) {
  return {
    members: () => json(membersJson(member.members())),
    version: () =>
      json(
        versionJson(member, {
          ...v2Capability,
          ...handoverCapability,
          ...quotaCapability,
          ...copyCapability,
          ...lockCapability,
          ...byteNameCapability,
          ...memoryReport(member),
          ...member.health.report,
        }),
      ),
    // etcd cannot parse the answer if a newline follows.
    downgradeEnabled: () => ({
      ...text(200, ""),
      body: `${member.state.cluster.downgrade.enabled}`,
    }),
    hashKv: (q: Question) => hashKv(member, q),
    v2Writes: (q: Question) => v2Writes(member, q.body),
    promote: (id: MemberId, question: PromoteQuestion = {}) => promote(member, id, question),
    leases: (q: Question) => guarded(() => renew(member, q.body)),
    leaseBatch: (q: Question) => renewMany(member, q.body),
    leasesInternal: (q: Question) => guarded(() => timeToLive(member, q)),
  };
}

async function v2Writes(member: Member, body: Uint8Array): Promise<Answer> {
  const forwarded = decodeForwarded(body);
  if (forwarded === undefined) return text(400, "error unmarshalling request");
  return json(JSON.stringify(await member.v2.serveForwarded(forwarded)));
}

/** Numbers are not quoted, because Go's encoding/json would not read them into an int64. */
async function hashKv(member: Member, { body, caller }: Question): Promise<Answer> {
  let revision: unknown;
  try {
    revision = (JSON.parse(Buffer.from(body).toString()) as { revision?: unknown }).revision ?? 0;
  } catch {
    // Answered below.
  }
  if (typeof revision !== "number") return text(400, "error unmarshalling request");
  try {
    const found = await member.reads.hashKv(revision, caller);
    return json(
      JSON.stringify({
        header: { revision: found.currentRevision },
        hash: found.hash,
        compact_revision: found.compactRevision,
        hash_revision: found.hashRevision,
      }),
    );
  } catch (error) {
    if (!(error instanceof EtcdError)) throw error;
    return text(400, error.message.replace("etcdserver: ", ""));
  }
}

/** An etcd follower matches this text, and retries on any other (membership/errors.go). */
const notLearner = "membership: can only promote a learner member";

/** With authentication on, only root may promote. Otherwise any caller on the peer port may. */
const promote = (
  member: Member,
  id: MemberId,
  { authorization }: PromoteQuestion,
): Promise<Answer> =>
  new Promise((resolve) => {
    const refuse = (error: EtcdError | undefined): void => {
      const said = error?.code === "MemberNotLearner" ? notLearner : (error?.message ?? "failed");
      resolve(text(promoteStatus(error), said));
    };
    const credentials: ClientCredentials = {
      token: () => authorization?.replace(/^Bearer /, ""),
      // The connection's certificate identifies the forwarding member, not the client.
      commonName: () => undefined,
    };
    member.authority.identify(credentials, (error, who) => {
      const refused = member.state.auth.store.checkAdmin(who);
      if (error !== undefined) refuse(error);
      else if (refused !== undefined) refuse(new EtcdError(refused));
      else {
        member.membership.promote(id, (failed, members) => {
          if (members !== undefined) resolve(json(membersJson(members)));
          else refuse(failed);
        });
      }
    });
  });

function promoteStatus(error: EtcdError | undefined): number {
  switch (error?.code) {
    case "MemberNotFound":
      return 404;
    case "MemberNotLearner":
    case "LearnerNotReady":
      return 412;
    case "Timeout":
      return 408;
    default:
      return 500;
  }
}

async function guarded(answer: () => Promise<Answer>): Promise<Answer> {
  try {
    return await answer();
  } catch (error) {
    if (error instanceof ProtoError) return text(400, "error unmarshalling request");
    throw error;
  }
}

const leaseFailure = (error: EtcdError): Answer =>
  text(error.code === "LeaseNotFound" ? 404 : error.code === "Timeout" ? 408 : 400, error.message);

async function renew(member: Member, body: Uint8Array): Promise<Answer> {
  const { id } = rpcpb.decodeLeaseKeepAliveRequest(body);
  await member.faults.hit("beforeServeHTTPLeaseRenew");
  return new Promise((resolve) => {
    member.leases.renewHere(id, (error, ttl) => {
      if (error !== undefined) resolve(leaseFailure(error));
      else {
        const answer = rpcpb.newLeaseKeepAliveResponse({ id, ttl: ttl ?? 0 });
        resolve(protobuf(rpcpb.encodeLeaseKeepAliveResponse(answer)));
      }
    });
  });
}

/** While the failpoint of a single renewal is set, every renewal is left to that route. */
function renewMany({ faults, leases }: Member, body: Uint8Array): Answer {
  const isHeld = faults.isSet?.("beforeServeHTTPLeaseRenew") === true;
  const ttls = renewBatch(body, (id) => (isHeld ? undefined : leases.renewNow(id)));
  if (ttls === undefined) return text(400, "error unmarshalling request");
  return { status: 200, contentType: "application/octet-stream", body: ttls };
}

function timeToLive(member: Member, { body, caller }: Question): Promise<Answer> {
  const request = leasepb.decodeLeaseInternalRequest(body).leaseTimeToLiveRequest;
  if (request === undefined) return Promise.resolve(text(400, "empty request"));
  return new Promise((resolve) => {
    const reply: Reply<TimeToLive> = (error, found) => {
      if (found === undefined) {
        resolve(leaseFailure(error ?? new EtcdError("LeaseNotFound")));
        return;
      }
      const leaseTimeToLiveResponse = rpcpb.newLeaseTimeToLiveResponse({
        // An etcd member that forwarded the request panics if the header is missing.
        header: rpcpb.newResponseHeader(),
        id: request.id,
        ttl: found.ttl,
        grantedTtl: found.grantedTtl,
        keys: [...found.keys],
      });
      resolve(protobuf(leasepb.encodeLeaseInternalResponse({ leaseTimeToLiveResponse })));
    };
    member.leases.timeToLiveHere(request.id, request.keys, reply, caller);
  });
}
