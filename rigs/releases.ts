/** The released commits, oldest first. Upgrades are tested from the first and from the latest. */
export const releases = [
  "7261f61",
  "b65d503",
  "d4fc81ca",
  "e81e13d3",
  "ae645547",
  "b97a5628",
  "4fc6df1b",
] as const;

/** It writes format 1 of everything (docs/versions.md#stored-formats). */
export const firstRelease: string = releases[0];
export const latestRelease: string = releases.at(-1)!;

/** An operator between the first two releases. It latches version 1 of the pod defaults. */
export const laterRelease = "ecea8ee";

/** The first release with continuous backup. Its histories and bases have no origin and no checksum. */
export const archiveRelease = releases[2];

/** The last release without quotas by prefix. Its index checkpoints have format 1. */
export const releaseBeforeQuotas = "f5667161";

/** The last release whose peers compare only their first revision. */
export const releaseBeforeFirstState = releases[3];

/** The last release whose data has no ID. */
export const releaseBeforeIdentity = releases[3];

/** The last release whose data has no ID, and whose backups record no line. */
export const releaseBeforeIds = releases[3];

/** The last release without pairs. Its handovers have no turn. */
export const releaseBeforePairs = "bd4c2e9e";

/** The last release in which OpenSSL alone judges certificates. */
export const releaseBeforeTrust = releases[4];

/** The last release that votes only if the storage has failed its probe of a write's condition. */
export const releaseWithWriteProbe = releases[5];

/** The last release whose pairs claim no turns. */
export const releaseBeforeClaims = releases[4];
