/** The line of keys in which Lock and Campaign calls wait (src/api/DESIGN.md#locks-and-elections). */
import type { LeaseId, Revision } from "../../core/types.ts";
import { EtcdError, type EtcdErrorCode, type mvccpb, rpcpb } from "../../proto/index.ts";
import { Status } from "../../rpc/index.ts";
import type { ApiContext } from "../v3/types.ts";
import { isStill, keyOf, prefixOf } from "./recipe.ts";
import { firstBelow, RecipeError, type RecipeStore } from "./store.ts";

/** Attempts to withdraw a key. An election timeout passes between two. */
const withdrawalsMax = 10;

interface Contender {
  readonly name: Uint8Array;
  readonly lease: LeaseId;
  /** If undefined, a key that exists keeps its value. */
  readonly value?: Uint8Array;
}

/** A contender's key, as its call last wrote or found it. */
interface PlaceInLine {
  readonly key: Uint8Array;
  readonly createRevision: Revision;
  readonly modRevision: Revision;
  readonly isFirst: boolean;
  readonly header: rpcpb.ResponseHeader | undefined;
}

export class Contenders {
  readonly #ctx: Pick<ApiContext, "member" | "clock">;
  /** Each call that waits or withdraws, with the way to end its wait. */
  readonly #waiting = new Map<Promise<unknown>, (code: EtcdErrorCode) => void>();
  #isStopped = false;
  /** The question to the other members that is under way. */
  #areLocksProtected: Promise<boolean> | undefined;

  constructor(ctx: Pick<ApiContext, "member" | "clock">) {
    this.#ctx = ctx;
  }

  /**
   * Waits until the keys before `place` have gone. Returns undefined if its own key has gone too.
   * If the wait fails, the key is withdrawn.
   */
  async untilFirst(
    store: RecipeStore,
    contender: Contender,
    place: PlaceInLine,
  ): Promise<PlaceInLine | undefined> {
    if (place.isFirst) return place;
    const { member } = this.#ctx;
    const refused = new AbortController();
    const refuse = (code: EtcdErrorCode): void =>
      refused.abort(new RecipeError(Status.unavailable, new EtcdError(code).message));
    if (this.#isStopped) refuse("Stopped");
    const off = member.onRefusalChange(() => member.refusal && refuse(member.refusal));
    const ended = advance(store.until(refused.signal), contender, place).catch(async (error) => {
      const failure: unknown = refused.signal.reason ?? error;
      await this.#withdraw(place, withdrawalsMax);
      throw failure;
    });
    this.#waiting.set(ended, refuse);
    try {
      return await ended;
    } finally {
      off();
      this.#waiting.delete(ended);
    }
  }

  /** Fails the waiting calls. Resolves when their keys are withdrawn, or when the member has stopped. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    for (const refuse of this.#waiting.values()) refuse("Stopped");
    await Promise.allSettled(this.#waiting.keys());
  }

  /**
   * Deletes the key unless it was written again. Resolves after the first attempt. The member acts as root,
   * because the caller's cap, token or permission may be the reason for the failure.
   */
  async #withdraw(place: PlaceInLine, attempts: number): Promise<void> {
    const { member } = this.#ctx;
    const { key, modRevision } = place;
    const txn = rpcpb.newTxnRequest({
      compare: [rpcpb.newCompare({ key, target: rpcpb.CompareTarget.MOD, modRevision })],
      success: [rpcpb.newRequestOp({ requestDeleteRange: rpcpb.newDeleteRangeRequest({ key }) })],
    });
    const who = member.proposals.asRoot();
    const error = await new Promise<EtcdError | undefined>((reply) =>
      member.proposals.propose(rpcpb.newInternalRaftRequest({ txn }), reply, who),
    );
    if (error !== undefined && error.code !== "Stopped") this.#withdrawLater(place, attempts - 1);
  }

  /** On etcd or an older release, a retry may have won with this key and left it unchanged. */
  #withdrawLater(place: PlaceInLine, attempts: number): void {
    if (attempts === 0) return;
    const { member, clock } = this.#ctx;
    const attempt = async (): Promise<void> => {
      this.#areLocksProtected ??= member.allProtectLocks().finally(() => {
        this.#areLocksProtected = undefined;
      });
      if (await this.#areLocksProtected) await this.#withdraw(place, attempts);
      else this.#withdrawLater(place, attempts - 1);
    };
    clock.after(member.options.electionMs, () => void attempt());
  }
}

/** Creates the contender's key, or takes over the one that an earlier call with its lease has left. */
export async function enter(store: RecipeStore, contender: Contender): Promise<PlaceInLine> {
  const { name, value } = contender;
  for (;;) {
    const { place, found } = await write(store, contender, 0 as Revision);
    if (found === undefined) return place;
    const hasValue = value === undefined || Buffer.compare(found.value, value) === 0;
    if (hasValue && place.isFirst && !(await mayHaveWaited(store, name, place))) return place;
    const taken = await takeOver(store, contender, place);
    if (taken !== undefined) return { ...taken, header: place.header };
  }
}

async function advance(
  store: RecipeStore,
  { name, lease }: Contender,
  place: PlaceInLine,
): Promise<PlaceInLine | undefined> {
  await store.untilOldestIs(prefixOf(name), place.createRevision);
  const { kvs, header } = await store.get(place.key);
  if (kvs[0]?.createRevision !== place.createRevision) return undefined;
  if (kvs[0].modRevision === place.modRevision) return { ...place, isFirst: true, header };
  return await takeOver(store, { name, lease }, place);
}

/** Only a key that has waited can be withdrawn. The answer is true if the key's first revision cannot be read. */
const mayHaveWaited = (
  store: RecipeStore,
  name: Uint8Array,
  place: PlaceInLine,
): Promise<boolean> =>
  store.firstAt(prefixOf(name), place.createRevision).then(
    ({ kvs }) => kvs[0]?.createRevision !== place.createRevision,
    () => true,
  );

/** Writes the key again, so that no other call's withdrawal matches it. Undefined if the key has gone. */
async function takeOver(
  store: RecipeStore,
  contender: Contender,
  { createRevision }: PlaceInLine,
): Promise<PlaceInLine | undefined> {
  const { succeeded, place } = await write(store, contender, createRevision);
  return succeeded ? place : undefined;
}

/** Puts the key if its create revision is `expected`, which is 0 for a missing key. Otherwise reads it. */
async function write(
  store: RecipeStore,
  { name, lease, value }: Contender,
  expected: Revision,
): Promise<{ succeeded: boolean; place: PlaceInLine; found: mvccpb.KeyValue | undefined }> {
  const prefix = prefixOf(name);
  const key = keyOf(prefix, lease);
  const content = value === undefined ? { ignoreValue: expected !== 0 } : { value };
  const requestPut = rpcpb.newPutRequest({ key, lease, ...content });
  const readFirst = rpcpb.newRequestOp({ requestRange: rpcpb.newRangeRequest(firstBelow(prefix)) });
  const { succeeded, header, responses } = await store.txn({
    compare: [isStill(key, expected)],
    success: [rpcpb.newRequestOp({ requestPut }), readFirst],
    failure: [rpcpb.newRequestOp({ requestRange: rpcpb.newRangeRequest({ key }) }), readFirst],
  });
  const [found, first] = responses.map(({ responseRange }) => responseRange?.kvs[0]);
  const modRevision = found?.modRevision ?? header?.revision ?? (0 as Revision);
  const createRevision = found?.createRevision ?? (expected || modRevision);
  const isFirst = first === undefined || first.createRevision === createRevision;
  return { succeeded, found, place: { key, createRevision, modRevision, isFirst, header } };
}
