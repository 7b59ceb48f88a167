// Loaded into a program with --import. While the file $SLOW_LISTINGS exists, each listing of a directory takes 3 s.

import { existsSync } from "node:fs";
import fs from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import { setTimeout as sleep } from "node:timers/promises";

const { opendir } = fs;
fs.opendir = async (...given) => {
  if (existsSync(process.env["SLOW_LISTINGS"] ?? "")) await sleep(3000);
  return await opendir(...given);
};
syncBuiltinESMExports();
