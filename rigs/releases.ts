/** The commit of each release, oldest first. */
export const commitOf = {
  "0.1": "7261f61",
  "0.2": "b65d503",
  "0.3": "d4fc81ca",
  "0.9": "e81e13d3",
  "0.12": "ae645547",
  "0.15": "b97a5628",
  "0.16": "4fc6df1b",
} as const;

/** Their data must open, and a rolling upgrade must start from each. */
export const releases: readonly string[] = Object.values(commitOf);

export const firstRelease: string = releases[0]!;

/** The only release that must also read what this checkout writes. */
export const latestRelease: string = releases.at(-1)!;

/** This release and the later ones. */
export const releasesFrom = (version: keyof typeof commitOf): readonly string[] =>
  releases.slice(releases.indexOf(commitOf[version]));
