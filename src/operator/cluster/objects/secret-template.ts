/** Puts the user's labels and annotations on a Secret that the operator writes. */
import type { Labels, ObjectMeta, SecretTemplate } from "../../types/index.ts";
import { canonical } from "./digest.ts";

/** On a Secret: the keys that its template has set, so that one that leaves the template is removed. */
const annotationKeys = "quoin.dev/template-keys";

export type Marks = Pick<ObjectMeta, "labels" | "annotations">;

/** The labels and annotations that the Secret should have. Those that others added stay. */
export function withTemplate(live: Marks, template: SecretTemplate = {}): Marks {
  const { [annotationKeys]: before = "", ...others } = live.annotations ?? {};
  const [oldLabels = "", oldAnnotations = ""] = before.split(";");
  const keys = [template.labels, template.annotations].map((it) => Object.keys(it ?? {}).sort());
  const record = keys.flat().length > 0 ? { [annotationKeys]: keys.join(";") } : {};
  return {
    labels: { ...without(live.labels, oldLabels), ...template.labels },
    annotations: { ...without(others, oldAnnotations), ...template.annotations, ...record },
  };
}

export function hasTemplate(live: Marks, template: SecretTemplate | undefined): boolean {
  const { labels = {}, annotations = {} } = live;
  return canonical({ labels, annotations }) === canonical(withTemplate(live, template));
}

const without = (marks: Labels = {}, keys: string): Labels =>
  Object.fromEntries(Object.entries(marks).filter(([key]) => !keys.split(",").includes(key)));
