// Finds the members, and asks each of them once what its clients have taken.

import { connectionProblem, RpcError, type rpcpb } from "../../client/index.ts";
import { ClientsClient, shownEndpoint, type usagepb } from "../../client/noisy-clients/index.ts";
import { hexId, type MemberId } from "../../core/types.ts";
import { type LimitsContext, reasonOf } from "../limits/command.ts";

export interface MemberUsage {
  readonly name: string;
  readonly usage: usagepb.TopResponse;
}

/** A member without figures, or a given endpoint whose member is unknown. */
export interface MissingMember {
  readonly name: string;
  readonly reason: string;
}

export interface Findings {
  /** No member is there twice. */
  readonly members: readonly MemberUsage[];
  readonly missing: readonly MissingMember[];
  /** Why the list of members is unknown, if it is. Then `missing` may be incomplete. */
  readonly listProblem: string | undefined;
}

/** The opaque label that the metrics have for each user. Empty if they show names. */
export const labelsByUser = ({ members }: Findings): Map<string, string> =>
  new Map(members.flatMap(({ usage }) => usage.labels.map(({ user, label }) => [user, label])));

type TopSpan = Omit<usagepb.TopRequest, "label">;

export class Survey {
  readonly #context: LimitsContext;
  readonly #span: TopSpan;
  /** The last list that was read. It leads to the others when the given endpoints stop answering. */
  #list: rpcpb.MemberListResponse | undefined;

  constructor(context: LimitsContext, span: TopSpan) {
    this.#context = context;
    this.#span = span;
  }

  /**
   * The given endpoints come first, because behind a port-forward no advertised URL leads anywhere.
   * The members look for the user of `label` among all their users.
   */
  async take(label = ""): Promise<Findings> {
    const { client, tunnels } = this.#context;
    const listProblem = await this.#readList();
    const listed = this.#list?.members ?? [];
    let clusterId = this.#list?.header?.clusterId;
    const answers = new Map<MemberId, MemberUsage>();
    const failures = new Map<string, string>();
    const asked = new Set<string>();
    const labelOf = (endpoint: string): string =>
      [...(tunnels ?? [])].find(([, it]) => it === endpoint)?.[0] ?? shownEndpoint(endpoint);
    const ask = async (endpoint: string): Promise<void> => {
      if (asked.has(endpoint)) return;
      asked.add(endpoint);
      const usage = await this.#top(endpoint, label).catch(reasonOf);
      if (typeof usage === "string") return void failures.set(endpoint, this.#worded(usage));
      const header = usage.header as rpcpb.ResponseHeader;
      clusterId ??= header.clusterId;
      const name = listed.find(({ id }) => id === header.memberId)?.name || labelOf(endpoint);
      if (header.clusterId === clusterId) answers.set(header.memberId, { name, usage });
      else failures.set(endpoint, `${labelOf(endpoint)} leads to another cluster`);
    };
    const silent = (): rpcpb.Member[] => listed.filter(({ id }) => !answers.has(id));
    await Promise.all(client.endpoints.map(ask));
    await Promise.all(silent().flatMap((member) => this.#urlsOf(member).map(ask)));

    const missing = silent().map((member) => {
      const reasons = this.#urlsOf(member).map(
        (url) => failures.get(url) ?? `${labelOf(url)} leads to another member`,
      );
      const reason =
        [...new Set(reasons)].join("; ") || (tunnels ? "it has no pod" : "it has not started");
      return { name: member.name || hexId(member.id), reason };
    });
    const named = silent().flatMap((member) => this.#urlsOf(member));
    // `host:port` is the same endpoint as `http://host:port`.
    const isNamed = (endpoint: string): boolean =>
      named.some((url) => url === endpoint || url.endsWith(`//${endpoint}`));
    for (const endpoint of new Set(client.endpoints)) {
      const reason = failures.get(endpoint);
      if (reason !== undefined && !isNamed(endpoint))
        missing.push({ name: labelOf(endpoint), reason });
    }
    const members = [...answers.values()].sort((a, b) => a.name.localeCompare(b.name));
    return { members, missing, listProblem };
  }

  /** A tunnel's path means nothing to the user. */
  #worded(reason: string): string {
    const paths = [...(this.#context.tunnels?.values() ?? [])];
    return paths.reduce((text, path) => text.replace(`${path}:`, "its pod:"), reason);
  }

  #urlsOf({ name, clientURLs }: rpcpb.Member): readonly string[] {
    const { tunnels } = this.#context;
    return tunnels === undefined ? clientURLs : [tunnels.get(name) ?? []].flat();
  }

  /** Takes the first answer, which needs no quorum. Its login also serves learners, which refuse one. */
  async #readList(): Promise<string | undefined> {
    const { client } = this.#context;
    const answered = new AbortController();
    const signal = AbortSignal.any([this.#context.signal, answered.signal]);
    try {
      this.#list = await Promise.any(
        client.endpoints.map(async (endpoint) => {
          await this.#dial(endpoint, signal);
          return await client.cluster.memberList({ endpoint, signal, linearizable: false });
        }),
      );
      return undefined;
    } catch (error) {
      return this.#list ? undefined : this.#worded(reasonOf((error as AggregateError).errors[0]));
    } finally {
      answered.abort();
    }
  }

  async #top(endpoint: string, label: string): Promise<usagepb.TopResponse> {
    const { client, signal } = this.#context;
    await this.#dial(endpoint, signal);
    return await new ClientsClient(client).top(endpoint, { ...this.#span, label }, { signal });
  }

  /** Fails at once where a call would dial again until its deadline. A slow login is left to the call. */
  async #dial(endpoint: string, signal: AbortSignal): Promise<void> {
    await this.#context.client.connect({ endpoint, signal }).catch((error: unknown) => {
      const isLate = error instanceof RpcError && error.code === "DeadlineExceeded";
      if (!isLate || connectionProblem(error) !== undefined) throw error;
    });
  }
}
