/**
 * Quoin's version. `npm run generate` copies it to the packages, the charts and the pages. Clients see
 * etcd's version (serverVersion).
 */
export const quoinVersion = "0.17.0";

/**
 * The oldest release whose image the operator and the plugin support. Older images can still be
 * upgraded. Raise it after each release.
 */
export const previousRelease = "0.16";

/**
 * Whether a version or an image's tag names a release before `previousRelease`. False for a tag
 * that is no version, such as `latest`, and for the versions of etcd.
 */
export function isTooOld(version: string | undefined): boolean {
  const release = /^v?(\d+\.\d+)\.\d/.exec(version ?? "")?.[1];
  if (release === undefined) return false;
  return release.localeCompare(previousRelease, "en", { numeric: true }) < 0;
}
