/** Conditions of all resources, and the three that kstatus reads (Helm, Flux, `kubectl wait`). */
import type { KubeObject } from "../../runtime/objects.ts";
import { type Explained, type Message, render } from "./message.ts";
import type { Reason, ReasonOwner, ReasonPlace } from "./reasons.ts";

type SummaryType = "Ready" | "Reconciling" | "Stalled";

interface ConditionText<Type extends string = string, Name = string> {
  readonly type: Type;
  readonly status: "True" | "False" | "Unknown";
  /** A stored condition may have a reason of another release, which the type does not list. */
  readonly reason: Name;
  readonly message: Message;
}

interface StoredCondition<Type extends string = string, Name = string>
  extends ConditionText<Type, Name> {
  readonly message: string;
  readonly observedGeneration: number;
  readonly lastTransitionTime: string;
}

/** The condition types for which reasons.ts lists reasons. */
type ConditionPlace<Owner extends ReasonOwner> = Exclude<
  ReasonPlace<Owner>,
  "Event" | "status.auth" | "kubectl quoin status"
>;

/** One of a resource's conditions, with the reasons that reasons.ts lists for its type. */
export type Condition<Owner extends ReasonOwner = "cluster"> = {
  [Place in ConditionPlace<Owner>]: StoredCondition<
    Place extends "Ready" ? SummaryType : Place,
    Reason<Owner, Place>
  >;
}[ConditionPlace<Owner>];

export type ConditionType = Condition["type"];

/** Any resource has it, as False, only while the operator waits for its CRDs. */
export type ManagedCondition = StoredCondition<"Managed", "DefinitionOutdated">;

/** The object's condition Managed, whatever its kind. */
export const managedCondition = ({ status }: KubeObject): ManagedCondition | undefined =>
  (status as WithConditions["status"])?.conditions?.find(
    (it): it is ManagedCondition => it.type === "Managed",
  );

type WithConditions = KubeObject<unknown, { readonly conditions?: readonly StoredCondition[] }>;

type ConditionsOf<T extends WithConditions> = NonNullable<
  NonNullable<T["status"]>["conditions"]
>[number];

type Having<C, Type> = C extends StoredCondition ? (Type extends C["type"] ? C : never) : never;

type ConditionOf<T extends WithConditions, Type> = Having<ConditionsOf<T>, Type>;

/** The reasons that the object's condition of this type can have. */
export type ReasonOn<T extends WithConditions, Type> =
  ConditionOf<T, Type> extends { readonly reason: infer Name extends string } ? Name : never;

export const conditionOf = <T extends WithConditions, Type extends ConditionsOf<T>["type"]>(
  object: T,
  type: Type,
): ConditionOf<T, Type> | undefined =>
  object.status?.conditions?.find((it): it is ConditionOf<T, Type> => it.type === type);

/** Whether this condition is True, and was computed for the present spec. */
export function isTrueForCurrentSpec<T extends WithConditions>(
  object: T,
  type: ConditionsOf<T>["type"],
): boolean {
  const found = conditionOf<WithConditions, string>(object, type);
  return found?.status === "True" && found.observedGeneration === (object.metadata.generation ?? 0);
}

/** The object's next condition of this type. Its time is `now` (RFC 3339) only if its status changes. */
export function nextCondition<T extends WithConditions, Type extends ConditionsOf<T>["type"]>(
  object: T,
  text: ConditionText<Type, NoInfer<ReasonOn<T, Type>>>,
  now: string,
): ConditionsOf<T> {
  // `text` may be a whole Problem, whose other fields the API server would refuse.
  const { type, status, reason } = text;
  const before = conditionOf<WithConditions, string>(object, type);
  return {
    type,
    status,
    reason,
    message: render(text.message),
    observedGeneration: object.metadata.generation ?? 0,
    lastTransitionTime: before?.status === status ? before.lastTransitionTime : now,
  };
}

/** Something that the user should know about. By default, it is reported in a cluster's Degraded. */
export interface Problem<Name = ProblemReason> extends Explained {
  readonly reason: Name;
}

export type ProblemReason = Reason<"cluster", "Degraded" | "Ready">;

/** Recorded as an Event. */
export interface Notice<Owner extends ReasonOwner> extends Problem<Reason<Owner>> {
  readonly type: "Normal" | "Warning";
}

/**
 * The overall state of a resource, from which `summaryConditions` builds the conditions that
 * kstatus reads.
 * - Ready: the spec is carried out.
 * - Reconciling: the operator works on it.
 * - Stalled: a person has to act.
 * - Deferred: the operator waits because a spec says so, as for a new EtcdUser of a hibernated
 *   cluster.
 */
export interface Summary<Name> extends Problem<Name> {
  readonly state: SummaryType | "Deferred";
}

/**
 * The condition that the state names is True, and the others are False. The first always has the
 * message, since tools show that one.
 *
 * Deferred leaves Ready out. Ready=False would keep kstatus waiting for ever, and Ready=True would
 * tell a script that the spec is in effect.
 */
export function summaryConditions<T extends WithConditions>(
  object: T,
  { state, reason, message }: Summary<ReasonOn<T, "Ready">>,
  now: string,
): ConditionsOf<T>[] {
  const types: SummaryType[] =
    state === "Deferred" ? ["Reconciling", "Stalled"] : ["Ready", "Reconciling", "Stalled"];
  return types.map((type) => {
    const status = type === state ? "True" : "False";
    const text = type === state || type === types[0] ? message : "";
    return nextCondition<WithConditions, string>(
      object,
      { type, status, reason, message: text },
      now,
    );
  });
}

/**
 * Condition Ready, or Reconciling in the state Deferred, which has no Ready. Either has the message
 * of the object's `Summary`.
 */
export const readyOrReconcilingCondition = <T extends WithConditions>(
  object: T,
): ConditionOf<T, "Ready" | "Reconciling"> | undefined =>
  conditionOf(object, "Ready") ?? conditionOf(object, "Reconciling");
