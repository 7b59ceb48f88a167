// cli.ts FOLDER: copies the licences and notices of the bundled packages into FOLDER.

import { cpSync } from "node:fs";
import { join } from "node:path";
import { findNotices } from "./find.ts";

const [folder] = process.argv.slice(2);
if (folder === undefined) throw new Error("name the folder for the notices");
for (const [path, source] of findNotices(join(import.meta.dirname, "../../.."))) {
  cpSync(source, join(folder, path));
}
