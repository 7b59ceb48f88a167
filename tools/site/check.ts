// Checks the links, anchors, images, scripts and styles of a built site.

import { globSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";

/** It has a sub-path, so a link that needs the top of a host is a fault. */
const base = new URL("https://site.invalid/sub-path/");

/** One line for each address that leads nowhere, or that loads something from another host. */
export function faultsOf(folder: string): string[] {
  const files = globSync("**/*.{html,css,svg}", { cwd: folder }).sort();
  const texts = new Map(files.map((file) => [file, readFileSync(join(folder, file), "utf8")]));

  function faultOf(url: URL, isLoaded: boolean): string | undefined {
    if (url.protocol === "data:") return undefined;
    if (url.origin !== base.origin) return isLoaded ? "loads from another host" : undefined;
    if (!url.pathname.startsWith(base.pathname)) return "leaves the site";
    const file = decodeURI(url.pathname.replace(/\/$/, "/index.html").slice(base.pathname.length));
    const exists =
      texts.has(file) || statSync(join(folder, file), { throwIfNoEntry: false })?.isFile();
    if (!exists) return "has no file";
    const anchor = decodeURI(url.hash.slice(1));
    const marks = [` id="${anchor}"`, `<a name="${anchor}"`];
    const isFound = anchor === "" || marks.some((mark) => texts.get(file)?.includes(mark));
    return isFound ? undefined : "has no such anchor";
  }

  return [...texts].flatMap(([file, text]) => {
    const addresses = file.endsWith(".css")
      ? /(url\(|@import (?=["']))["']?([^"')]+)/g
      : /<(\w+)[^<>]*?\s(?:href|src)="([^"]*)"/g;
    return [...text.matchAll(addresses)].flatMap(([, tag, address = ""]) => {
      const fault = faultOf(new URL(address, new URL(file, base)), tag !== "a");
      return fault === undefined ? [] : [`${file}: ${address} ${fault}`];
    });
  });
}
