// A command's output: rows on stdout, and notes and progress on stderr.

import { type Output, Progress } from "../../cli/index.ts";
import { printable } from "../../lib/text/printable.ts";
import { jsonLine } from "./text.ts";

const barLength = 20;
const pendingLengthMax = 1 << 16;

/** A column's title, and its width. The last column has no limit. */
export type Column = readonly [title: string, width: number];

/** Rows are printed as they come, so the columns have fixed widths. */
export class Screen {
  readonly isJson: boolean;
  readonly #out: Omit<Output, "bytes">;
  readonly #progress: Progress;
  #columns: readonly Column[] = [];
  #hasTitles = false;
  #pending = "";

  constructor(out: Omit<Output, "bytes">, isJson: boolean) {
    this.#out = out;
    this.isJson = isJson;
    this.#progress = new Progress(out);
  }

  /** Begins a table. Its titles are printed with its first row. */
  table(columns: readonly Column[]): void {
    [this.#columns, this.#hasTitles] = [columns, false];
  }

  /** The cells must be printable already. */
  row(cells: readonly (string | number)[], below: readonly string[] = []): void {
    if (!this.#hasTitles) {
      this.#hasTitles = true;
      this.row(this.#columns.map(([title]) => title));
    }
    this.#line(cells.map((cell, i) => String(cell).padEnd(this.#columns[i]?.[1] ?? 0)).join("  "));
    for (const line of below) this.#line(line);
  }

  record(record: object): void {
    this.#line(jsonLine(record));
  }

  /** The last output: a record in JSON, and otherwise sentences. */
  summary(summary: object, sentences: readonly string[]): void {
    if (this.isJson) this.record({ summary });
    else this.#line(printable([...(this.#hasTitles ? [""] : []), ...sentences].join("\n")));
    this.flush();
  }

  note(text: string): void {
    this.flush();
    this.#out.error(`${printable(text)}\n`);
  }

  count(what: string, done: number, things: string, total?: number): void {
    if (this.#pending !== "") this.flush();
    const filled = total ? Math.min(barLength, Math.floor((barLength * done) / total)) : 0;
    const bar = total ? ` [${"#".repeat(filled).padEnd(barLength, ".")}]` : "";
    this.#progress.count(what, done, things + bar, total);
  }

  /** Without `things`, it counts bytes. */
  progress({
    what,
    done,
    total,
    things,
  }: {
    what: string;
    done: number;
    total: number;
    things?: string;
  }): void {
    if (things === undefined) this.#progress.show(printable(what), done, total);
    else this.count(printable(what), done, printable(things), total || undefined);
  }

  /** Erases the progress line, and writes the rows that wait. */
  flush(): void {
    this.#progress.end();
    if (this.#pending !== "") this.#out.text(this.#pending);
    this.#pending = "";
  }

  #line(line: string): void {
    this.#pending += `${line}\n`;
    if (this.#pending.length > pendingLengthMax) this.flush();
  }
}
