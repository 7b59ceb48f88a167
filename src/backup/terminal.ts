/**
 * What a person sees in place of a Job's log and report: one line of progress, warnings, and the
 * result.
 */

import { type Output, Progress } from "../cli/index.ts";
import { jsonFields } from "../lib/text/json-fields.ts";
import { type HandoverStatus, handoverStatusMessage } from "./archive-types.ts";
import { summaryOf } from "./errors.ts";
import { stepFailed, stepInProgress, stepStarted } from "./progress.ts";
import { retentionWarning } from "./report.ts";
import { retries } from "./storage/remote/retry.ts";
import type { JobReport } from "./types.ts";

const stepNames: Readonly<Record<string, string>> = {
  sweep: "Removing unfinished uploads",
  upload: "Storing the snapshot",
  verify: "Verifying",
  "drill-restore": "Restoring for a trial",
  "drill-boot": "Booting the trial member",
  "prove-log": "Checking the archived log",
  prune: "Applying retention",
  find: "Looking for the state",
  "wait-for-log": "Waiting for the archiver",
  download: "Downloading",
  restore: "Restoring",
  "load-base": "Loading the base",
  replay: "Replaying",
  finish: "Writing the member's data",
  copy: "Copying",
};

const handoverStates: Readonly<Record<HandoverStatus["state"], string>> = {
  Preparing: "Still serving, until the standby answers",
  Closed: "Closed, and storing the last entries",
  Stored: "Closed, and waiting for the standby to take over",
};

/** The progress of these steps is no count of bytes. */
const countedThings: Readonly<Record<string, string>> = {
  replay: "entries",
  "wait-for-log": "segments",
};

/** Names and messages may come from the storage, and must not control the terminal. */
const plain = (text: string): string => text.replace(/\p{Cc}/gu, " ");

export class Terminal {
  readonly #out: Output;
  readonly #progress: Progress;
  readonly #command: string | undefined;
  #handoverProblem: string | undefined;

  constructor(out: Output, command: string | undefined) {
    this.#command = command;
    this.#out = out;
    this.#progress = new Progress(out);
    let lastCause: string | undefined;
    retries.subscribe((error) => {
      const cause = summaryOf(error);
      if (cause !== lastCause) this.#warn(`${cause} Trying again.`);
      lastCause = cause;
    });
  }

  #warn(text: string): void {
    this.#progress.end();
    this.#out.error(`Warning: ${plain(text)}\n`);
  }

  /** Takes a line of the JSON log. The report repeats failures, so they are left out here. */
  log(line: string): void {
    const { level, ts: _, msg, ...fields } = jsonFields(line);
    const step = String(fields["step"]);
    const what = stepNames[step] ?? step;
    const things = countedThings[step];
    const done = Number(fields["bytes"]);
    const total = Number(fields["of"] ?? 0);
    if (msg === stepStarted) this.#progress.begin(what);
    else if (msg === stepInProgress && things)
      this.#progress.count(what, done, things, total || undefined);
    else if (msg === stepInProgress) this.#progress.show(what, done, total);
    else if (msg === handoverStatusMessage) this.#showHandover(fields["status"] as HandoverStatus);
    else if (level === "warn" && msg !== stepFailed) {
      const texts = Object.values(fields).filter((it) => typeof it === "string");
      this.#warn([msg, fields["problem"] ?? texts].flat().join(": "));
    }
  }

  #showHandover({ state, problem }: HandoverStatus): void {
    if (problem !== undefined && problem !== this.#handoverProblem) this.#warn(problem);
    this.#handoverProblem = problem;
    this.#progress.begin(handoverStates[state]);
  }

  /**
   * `listing` is the output of `list`, which is printed in place of the message. `hint` is printed
   * after a failure.
   */
  result(report: JobReport, listing?: string, hint?: string): void {
    this.#progress.end();
    const { outcome, message, warning, uri, pruned, restored } = report;
    if (outcome === "Failed") {
      this.#out.error(`Error: ${plain(message)}\n${hint === undefined ? "" : `${hint}\n`}`);
      return;
    }
    // The message has the URI and the warning, except in these cases.
    const lacksUri = this.#command === "save" || restored?.found;
    const ofRetention = this.#command === "copy" && retentionWarning(pruned);
    const untold = restored?.found ? warning : ofRetention;
    const lines = [
      message,
      lacksUri && uri && `The backup is ${uri}`,
      pruned &&
        `Retention deleted ${pruned.deleted} and keeps ${pruned.kept}. It leaves alone the backups of other schedules, and those without one.`,
      untold && `Warning: ${untold}`,
      restored &&
        "Start `quoin server` with this --data-dir, and with the member's name and URLs. The original etcd cannot open the folder.",
    ];
    this.#out.text(listing ?? lines.map((it) => (it ? `${plain(it).trimEnd()}\n` : "")).join(""));
  }
}
