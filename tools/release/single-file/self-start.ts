// Lets the single-file `quoin` start itself, as trial restores, the archiver and the plugin do.
// They run process.execPath with Node's command line: FLAGS SCRIPT ARGUMENTS. Here that path is quoin
// itself, which gets all those words as arguments.

import { runInThisContext } from "node:vm";

/** Unlike the name that the user typed, this path is valid in every working directory. */
const script = "/proc/self/exe";
const inlineImport = "--import=data:text/javascript,";

/** Leaves process.argv as Node would. Of the flags, only an inline import is not built in already. */
export function acceptNodeCommandLine(): void {
  const words = process.argv.slice(2);
  const at = words.findIndex((word) => !word.startsWith("--"));
  const hasScript = words[at] === script || words[at] === process.execPath;
  for (const word of words.splice(0, hasScript ? at + 1 : 0)) {
    if (word.startsWith(inlineImport)) runInThisContext(word.slice(inlineImport.length));
  }
  process.argv = [process.execPath, script, ...words];
}
