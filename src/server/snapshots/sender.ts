/** Opens snapshots for followers that are too far behind for the log (src/server/snapshots/DESIGN.md#installing-a-snapshot). */
import type { Message } from "../../core/raft/index.ts";
import type { MemberId } from "../../core/types.ts";
import { assert } from "../../lib/assert.ts";
import type { EngineCopy, File } from "../../ports/index.ts";
import type { BackendView } from "../../storage/backend/index.ts";
import { exportSnapshot } from "../../storage/snapshot/index.ts";
import type { StateMachine } from "../apply/state-machine.ts";
import { capabilitiesOf } from "../capabilities.ts";
import type { MemberOptions, MemberPorts } from "../options.ts";
import type { AskPeer, OutgoingSnapshot } from "../transport.ts";
import { copyCapability, openCheckpoint, usefulCopyOf, withCheckpoint } from "./copy.ts";
import { isLarge } from "./index-checkpoints.ts";
import type { KeptLog } from "./kept-log.ts";
import { v2StoreOf } from "./older-etcd.ts";

interface OutgoingSnapshotsOptions {
  readonly options: MemberOptions;
  readonly ports: MemberPorts;
  readonly state: StateMachine;
  readonly askPeer: AskPeer;
  readonly keptLog: KeptLog;
  /** The folder of the state's current engine. */
  readonly engineDir: () => string;
  /** The storage version to write into snapshots, which all members can read. */
  readonly storageVersion: () => string;
}

export class OutgoingSnapshots {
  readonly #deps: OutgoingSnapshotsOptions;
  /** Members whose last snapshot was a copy that they have not taken. Their next one is etcd's file. */
  #untaken: MemberId[] = [];
  #awaitedViews = 0;

  constructor(options: OutgoingSnapshotsOptions) {
    this.#deps = options;
  }

  /** Whether a member's snapshot cannot begin until the engine has written its rows. */
  get waitsForEngine(): boolean {
    return this.#awaitedViews > 0;
  }

  /** Call this when a member has stored its snapshot. */
  taken(id: MemberId): void {
    this.#untaken = this.#untaken.filter((other) => other !== id);
  }

  async open(message: Message): Promise<OutgoingSnapshot> {
    const { state, options, ports, keptLog } = this.#deps;
    const { clock, measures } = ports;
    const begun = clock.nowMs();
    const transfer = keptLog.transfer(message.to);
    let checkpoint: File | undefined;
    let view: BackendView | undefined;
    const close = async (): Promise<void> => {
      transfer.end();
      measures?.backendSnapshot.observe((clock.nowMs() - begun) / 1000);
      await Promise.all([view?.release(), checkpoint?.close()]);
    };
    try {
      // A start ignores the checkpoint of a small store too.
      if (ports.receiveEngine && isLarge(state.backend, options)) {
        checkpoint = await openCheckpoint(ports, this.#deps.engineDir());
      }
      this.#awaitedViews++;
      view = await state.backend.view("bulk").finally(() => this.#awaitedViews--);
      const { appliedIndex, appliedTerm, confState } = view.meta;
      const wanted = message.snapshot?.metadata.index ?? 0;
      assert(appliedIndex >= wanted, `view at ${appliedIndex} is below the snapshot at ${wanted}`);
      assert(confState !== undefined, "a member that sends snapshots has a configuration");
      const copy = usefulCopyOf(view);
      const isCopy = copy !== undefined && (await this.#mayCopyTo(message.to));
      const file = isCopy ? await withCheckpoint(copy, checkpoint, ports) : await this.#bolt(view);
      const metadata = { index: appliedIndex, term: appliedTerm, confState };
      const data = state.cluster.admitsOlderEtcd ? await v2StoreOf(view) : new Uint8Array(0);
      return {
        message: { ...message, snapshot: { data, metadata } },
        form: isCopy ? "copy" : "bolt",
        sizeBytes: file.sizeBytes,
        chunks: transfer.follow(file.sizeBytes, file.chunks()),
        signal: transfer.signal,
        close,
      };
    } catch (error) {
      await close();
      throw error;
    }
  }

  async #bolt(view: BackendView): Promise<EngineCopy> {
    const file = await exportSnapshot(view, { storageVersion: this.#deps.storageVersion() });
    const onRevisions = () => this.#deps.ports.measures?.turns?.doing("snapshot");
    return { sizeBytes: file.sizeBytes, chunks: () => file.chunks({ onRevisions }) };
  }

  async #mayCopyTo(id: MemberId): Promise<boolean> {
    const { state, askPeer, options } = this.#deps;
    const member = state.cluster.member(id);
    const hasFailed = this.#untaken.includes(id);
    this.#untaken = this.#untaken.filter((other) => other !== id && state.cluster.member(other));
    if (hasFailed || member === undefined) return false;
    const answer = await capabilitiesOf(member, askPeer, options.electionMs);
    if (answer?.["copies"] !== copyCapability.copies) return false;
    this.#untaken.push(id);
    return true;
  }
}
