// The settings of the clusters that go through every event in events.ts.

export interface Settings {
  readonly tls: "no TLS" | "own CA" | "given Secrets";
  readonly auth: "no authentication" | "certificates" | "password";
  readonly members: 1 | 3;
  /** Each event begins while a change waits for approval, or while the members are stopped. */
  readonly state?: "supervised" | "hibernated";
}

/** Each value of each setting is in one row. Each row has a test file of its own. */
export const table = {
  password: { tls: "no TLS", auth: "password", members: 3, state: "supervised" },
  certificates: { tls: "own CA", auth: "certificates", members: 3, state: "hibernated" },
  open: { tls: "given Secrets", auth: "no authentication", members: 1 },
} as const satisfies Record<string, Settings>;
