// The addresses that follow from --home, the URL of the repository. They have GitHub's layout.

export interface Home {
  readonly url: string;
  /** The repository's files at the release's tag. */
  readonly files: string;
  /** The release's own files. */
  readonly downloads: string;
  /** The default of --registry. Only a repository on github.com has one. */
  readonly registry: string | undefined;
}

export function parseHome(text: string, version: string): Home {
  const url = text.replace(/(\.git)?\/?$/, "");
  // Other hosts have nested groups. On GitHub, a longer path is a page inside the repository.
  const isPage = /^https:\/\/github\.com(\/[^/]+){3}/.test(url);
  if (isPage || !/^https:\/\/[a-z\d.-]+(:\d+)?(\/[\w.-]+){2,}$/.test(url)) {
    throw new Error(`--home "${text}": use the repository's URL, as in https://HOST/OWNER/NAME`);
  }
  const { host, pathname } = new URL(url);
  return {
    url,
    files: `${url}/blob/v${version}`,
    downloads: `${url}/releases/download/v${version}`,
    registry: host === "github.com" ? `ghcr.io${pathname.toLowerCase()}` : undefined,
  };
}
