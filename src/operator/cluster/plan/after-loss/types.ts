/** The inputs and the result of a prediction. See DESIGN.md. */
import type {
  AfterLoss,
  Confinement,
  EtcdBackupSchedule,
  EtcdCluster,
  Explained,
} from "../../../types/index.ts";
import type { NamedSecrets } from "../../observe/recovery/named-secrets.ts";

export interface LossFacts {
  readonly cluster: EtcdCluster;
  /** Those of the cluster. */
  readonly schedules: readonly EtcdBackupSchedule[];
  /** The schedule of another cluster that source.scheduleRef names, if that exists. */
  readonly sourceSchedule?: EtcdBackupSchedule | undefined;
  readonly secrets?: NamedSecrets | undefined;
  readonly confinement?: Confinement | undefined;
  readonly defaultImage: string;
}

export interface Prediction extends Omit<AfterLoss, "problem"> {
  /** What the user can mend today. It may be set for Newest too, if that outcome will not last. */
  readonly problem?: Required<Explained> | undefined;
}
