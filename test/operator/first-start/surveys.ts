/** The survey Jobs of the model. Each ends at the next turn, unless its pod is refused. */

import type { JobReport, StoredHead } from "../../../src/backup/index.ts";
import {
  annotationOrderedAt,
  annotationTemplate,
  componentSurvey,
  labelComponent,
} from "../../../src/operator/cluster/objects/index.ts";
import type { ObservedStandaloneJob } from "../../../src/operator/cluster/observe/index.ts";
import type { Job, KubeObject } from "../../../src/operator/types/index.ts";

/** A text is why the pod does not run. Without an answer, the Job is still running. */
export type SurveyAnswer = readonly StoredHead[] | JobReport | string | undefined;

export class Surveys {
  /** Gets the arguments of the Job's program. */
  answer: (args: string) => SurveyAnswer = () => [];
  readonly created: Job[] = [];
  readonly #jobs = new Map<string, { job: Job; endMs?: number; result?: SurveyAnswer }>();

  /** False for any other object. */
  create(object: KubeObject): boolean {
    if (object.metadata.labels?.[labelComponent] !== componentSurvey) return false;
    this.#jobs.set(`survey-${this.created.push(object as Job)}`, { job: object as Job });
    return true;
  }

  delete(uid: string): boolean {
    return this.#jobs.delete(uid);
  }

  tick(nowMs: number): void {
    for (const run of this.#jobs.values()) {
      if (run.endMs !== undefined) continue;
      run.result = this.answer(run.job.spec?.template.spec?.containers[0]?.args?.join(" ") ?? "");
      if (typeof run.result === "object") run.endMs = nowMs;
    }
  }

  observe(nowMs: number): ObservedStandaloneJob[] {
    return [...this.#jobs].map(([uid, { job, endMs, result }]) => {
      const { name, annotations = {} } = job.metadata;
      const digest = annotations[annotationTemplate] ?? "";
      const idleMs = nowMs - (endMs ?? Date.parse(annotations[annotationOrderedAt] ?? ""));
      const known = { name, uid, digest, idleMs, controlled: true, deleting: false };
      if (typeof result !== "object")
        return { ...known, state: "running", ...(result && { stuck: result }) };
      const report: JobReport =
        "outcome" in result
          ? result
          : { outcome: "Succeeded", message: "Read.", heads: result, seconds: {} };
      return { ...known, state: report.outcome === "Failed" ? "failed" : "complete", report };
    });
  }
}
