// Reads hosts(5), nsswitch.conf(5) and resolv.conf(5) as Go's resolver does.

// An import would also load each module's lazy parts, at every start of etcdctl.
const { readFileSync, statSync } = process.getBuiltinModule("node:fs");
const { isIP, SocketAddress } = process.getBuiltinModule("node:net");

/**
 * Returns a reader that parses the file's lines of words again only after a change. An unreadable file
 * counts as empty. It reads synchronously, because a hung data disk can fill the thread pool.
 */
function systemFile<Content>(path: string, parse: (lines: string[][]) => Content): () => Content {
  let last: { version: string; content: Content } | undefined;
  return () => {
    try {
      const { ino, size, ctimeMs } = statSync(path);
      const version = `${ino} ${size} ${ctimeMs}`;
      if (last?.version !== version) {
        const lines = readFileSync(path, "utf8").replace(/#.*/g, "").split("\n");
        last = { version, content: parse(lines.map((line) => line.match(/\S+/g) ?? [])) };
      }
      return last.content;
    } catch {
      return parse([]);
    }
  };
}

/** As in Go, `a.b` and `a.b.` are one name, but `a` and `a.` are two. */
const keyOf = (name: string): string =>
  (name.includes(".") ? name.replace(/\.?$/, ".") : name).toLowerCase();

/** The spelling in which sockets report the address. */
function canonical(address: string): string {
  if (isIP(address) !== 6) return address;
  return address.replace(
    /^[^%]+/,
    (it) => new SocketAddress({ address: it, family: "ipv6" }).address,
  );
}

const readHosts = systemFile("/etc/hosts", (lines) =>
  lines.flatMap(([address = "", ...names]) =>
    isIP(address) === 0
      ? []
      : names.map((name) => ({ name, key: keyOf(name), address: canonical(address) })),
  ),
);

const hostsComeFirst = systemFile("/etc/nsswitch.conf", (lines) => {
  const sources = lines.find(([database]) => database === "hosts:") ?? [];
  return sources.find((it) => it === "files" || it === "dns") !== "dns";
});

/** Empty if the system prefers DNS to the file. */
const hosts = () => (hostsComeFirst() ? readHosts() : []);

/** The name's addresses on all lines of /etc/hosts. */
export function listedAddresses(name: string): { address: string; family: number }[] {
  if (isIP(name) !== 0) return [];
  const key = keyOf(name);
  const entries = hosts().filter((it) => it.key === key);
  return entries.map(({ address }) => ({ address, family: isIP(address) }));
}

/** The names of a socket's address on all lines of /etc/hosts. */
export function listedNames(address: string): string[] {
  const entries = hosts().filter((it) => it.address === address);
  return entries.map(({ name }) => name);
}

/** The domains of `search` have no final dot. Without a search list, the machine's own domain is searched. */
export const readResolvConf = systemFile("/etc/resolv.conf", (lines) => {
  const options = lines.filter(([keyword]) => keyword === "options").flat();
  const option = (name: string, initial: number, min: number, max: number): number => {
    const text = options.findLast((it) => it.startsWith(`${name}:`))?.slice(name.length + 1);
    return text === undefined
      ? initial
      : Math.min(max, Math.max(min, Number.parseInt(text, 10) || 0));
  };
  const [, ...listed] =
    lines.findLast(([keyword]) => keyword === "search" || keyword === "domain") ?? [];
  const ownDomain = process.getBuiltinModule("node:os").hostname().split(".").slice(1).join(".");
  const domains = listed.length > 0 ? listed : [ownDomain];
  return {
    search: domains.map((it) => it.replace(/\.$/, "")).filter((it) => it !== ""),
    ndots: option("ndots", 1, 0, 15),
    timeoutMs: 1000 * option("timeout", 5, 1, 30),
    attempts: option("attempts", 2, 1, 5),
  };
});
