/** The time format of Kubernetes. */

/** RFC 3339, whole seconds, as Kubernetes writes times. */
export const timeText = (ms: number): string => new Date(ms).toISOString().replace(/\.\d+Z$/, "Z");
