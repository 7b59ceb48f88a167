// Manages the connections to one other member and picks the one that carries each message.

import type { ServerResponse } from "node:http";
import type { Message } from "../core/raft/index.ts";
import { MessageType } from "../core/raft/index.ts";
import type { MemberId } from "../core/types.ts";
import { hexId } from "../core/types.ts";
import type { Cancel } from "../ports/index.ts";
import type { StreamKind } from "./frames.ts";
import { Pipeline, type PostParts } from "./pipeline.ts";
import { PeerAgents, startRequest } from "./requests.ts";
import type { Settings } from "./settings.ts";
import { SnapshotSender } from "./snapshot-sender.ts";
import { PeerStatus, UrlPicker } from "./status.ts";
import { MessageStreamReader } from "./stream-reader.ts";
import { StreamWriter } from "./stream-writer.ts";

/** Callbacks from a Peer to the Transport. */
export interface PeerEvents {
  messages(messages: Message[]): void;
  unreachable(id: MemberId): void;
  removed(): void;
  hungUp(id: MemberId): void;
}

/** Another member of the cluster and every connection with it (rafthttp peer.go). */
export class Peer {
  readonly #id: MemberId;
  readonly #settings: Settings;
  readonly #picker: UrlPicker;
  readonly #status: PeerStatus;
  readonly #agents: PeerAgents;
  readonly #pipeline: Pipeline;
  readonly #snapshots: SnapshotSender;
  readonly #writers: Record<StreamKind, StreamWriter>;
  readonly #readers: Record<StreamKind, MessageStreamReader>;
  readonly #events: PeerEvents;
  #cancelProbe: Cancel | undefined;

  constructor(id: MemberId, urls: readonly string[], settings: Settings, events: PeerEvents) {
    this.#id = id;
    this.#settings = settings;
    this.#events = events;
    this.#picker = new UrlPicker(urls);
    this.#status = new PeerStatus(id, settings, () => this.#isReading());
    this.#agents = new PeerAgents(settings.limits.pipelinePosts, settings.times.keptIdleMs);
    const parts: PostParts = {
      picker: this.#picker,
      status: this.#status,
      agents: this.#agents,
      unreachable: () => this.#dropped(),
      removed: () => events.removed(),
    };
    this.#pipeline = new Pipeline(settings, parts);
    this.#snapshots = new SnapshotSender(id, settings, parts);
    this.#writers = { msgapp: this.#writer("msgapp"), message: this.#writer("message") };
    this.#readers = { msgapp: this.#reader("msgapp"), message: this.#reader("message") };
    this.#probeLater(Math.min(200, settings.times.probeIntervalMs));
  }

  get activeSince(): number | undefined {
    return this.#status.since;
  }

  /** The peer opens the stream that this member writes to. */
  get hasDialled(): boolean {
    return this.#writers.message.isOpen;
  }

  start(): void {
    this.#readers.msgapp.dial();
    this.#readers.message.dial();
  }

  /** Sends, queues for `flush`, or drops; never throws. */
  send(m: Message): void {
    if (m.type === MessageType.MsgSnap) {
      this.#snapshots.send(m);
      return;
    }
    const { msgapp, message } = this.#writers;
    const way =
      m.type === MessageType.MsgApp && msgapp.isOpen
        ? msgapp
        : message.isOpen
          ? message
          : this.#pipeline;
    if (!way.send(m)) this.#dropped();
  }

  flush(): void {
    this.#writers.msgapp.flush();
    this.#writers.message.flush();
  }

  /** Uses the response to the peer's stream request as the outgoing stream. */
  attach(kind: StreamKind, response: ServerResponse): void {
    this.#writers[kind].attach(response);
    this.#status.activate();
  }

  update(urls: readonly string[]): void {
    this.#picker.update(urls);
    this.#readers.msgapp.redial();
    this.#readers.message.redial();
  }

  close(): void {
    this.#cancelProbe?.();
    this.#cancelProbe = undefined;
    for (const part of [...Object.values(this.#writers), ...Object.values(this.#readers)]) {
      part.close();
    }
    this.#pipeline.close();
    this.#snapshots.close();
    this.#agents.destroy();
    this.#status.deactivate("peer closed");
  }

  #isReading(): boolean {
    return this.#readers.msgapp.isOpen || this.#readers.message.isOpen;
  }

  #dropped(): void {
    this.#settings.metrics.sendFailed(this.#id);
    this.#events.unreachable(this.#id);
  }

  #writer(kind: StreamKind): StreamWriter {
    return new StreamWriter(kind, this.#id, this.#settings, () => {
      this.#streamEnded(kind, "writer", "connection closed");
      this.#dropped();
    });
  }

  #reader(kind: StreamKind): MessageStreamReader {
    const fields = { "stream-reader-type": kind, "remote-peer-id": hexId(this.#id) };
    return new MessageStreamReader(kind, this.#id, this.#settings, {
      picker: this.#picker,
      status: this.#status,
      events: {
        messages: (messages) => this.#events.messages(messages),
        removed: () => this.#events.removed(),
        opened: () => {
          this.#settings.logger.info(
            "established TCP streaming connection with remote peer",
            fields,
          );
        },
        lost: (reason, closedBy) => {
          this.#streamEnded(kind, "reader", reason);
          // A silent peer may only be paused, and a live one closes a single stream that is stuck.
          if (closedBy === "peer" && !this.#isReading()) this.#events.hungUp(this.#id);
        },
      },
    });
  }

  #streamEnded(kind: StreamKind, side: "reader" | "writer", reason: string): void {
    this.#settings.logger.warn("lost TCP streaming connection with remote peer", {
      [`stream-${side}-type`]: kind,
      "remote-peer-id": hexId(this.#id),
      error: reason,
    });
    this.#status.deactivate(`failed to read ${hexId(this.#id)} on ${kind} (${reason})`);
  }

  #probeLater(ms: number): void {
    this.#cancelProbe = this.#settings.clock.after(ms, () => {
      if (!this.#status.isRefused) this.#probe();
      this.#probeLater(this.#settings.times.probeIntervalMs);
    });
  }

  /** Measures one round trip. Failures are ignored, because the streams report them. */
  #probe(): void {
    const { clock, metrics, times } = this.#settings;
    const start = clock.nowMs();
    const sent = startRequest(this.#picker.pick(), "/raft/probing", {
      agents: this.#agents,
      ...this.#settings.dial,
    });
    sent.setTimeout(times.readTimeoutMs, () => sent.destroy());
    sent.on("error", () => undefined);
    sent.on("response", (response) => {
      if (response.statusCode === 200 && this.#cancelProbe !== undefined) {
        metrics.roundTrip(this.#id, (clock.nowMs() - start) / 1000);
      }
      response.resume();
    });
    sent.end();
  }
}

/** A member that is not in the local membership yet. Reached by POST only (rafthttp remote.go). */
export class Remote {
  readonly #agents: PeerAgents;
  readonly #pipeline: Pipeline;

  constructor(id: MemberId, urls: readonly string[], settings: Settings, events: PeerEvents) {
    this.#agents = new PeerAgents(settings.limits.pipelinePosts, settings.times.keptIdleMs);
    this.#pipeline = new Pipeline(settings, {
      picker: new UrlPicker(urls),
      status: new PeerStatus(id, settings, () => false),
      agents: this.#agents,
      unreachable: () => events.unreachable(id),
      removed: () => events.removed(),
    });
  }

  send(m: Message): void {
    this.#pipeline.send(m);
  }

  close(): void {
    this.#pipeline.close();
    this.#agents.destroy();
  }
}
