// Draws the life of a manifest: its first form, edits, a second Kubernetes, and losses.

import type { BootstrapRestore } from "../../../src/operator/types/index.ts";
import { recipientOf } from "../../sim/backups/outside/age.ts";
import type { SimRandom } from "../../sim/random.ts";
import {
  bucket,
  clusterName,
  continuous,
  editSchedule,
  firstFiles,
  fromLocation,
  fromSchedules,
  keysUpTo,
  type ScheduleSpec,
  scheduleTo,
  setRestore,
  volume,
} from "./files.ts";
import { type Arrival, kinds, type Owner } from "./owner.ts";
import type { Stage } from "./stage.ts";

const eventsMax = 9;

export async function playSeed(stage: Stage): Promise<void> {
  const { world } = stage.scene;
  const random = world.random.fork("plot");
  const plot = new Plot(stage, random);
  await plot.begin();
  // With only some kinds of events, each of them meets the others often.
  const percent = random.pick([25, 50]);
  const drawn = Object.entries(plot.events).filter(() => random.chance(percent));
  for (let at = 0; at < eventsMax; at++) {
    const [name, event] = random.pick(drawn) ?? [];
    if (event && random.chance(70)) {
      world.count(`event: ${name}`);
      await event();
    } else await plot.lose();
    if (random.chance(45)) await plot.pass();
  }
  await plot.lose();
}

class Plot {
  readonly #stage: Stage;
  readonly #random: SimRandom;
  readonly #owner: Owner;
  #keys = 0;

  constructor(stage: Stage, random: SimRandom) {
    this.#stage = stage;
    this.#random = random;
    const destination = bucket("production");
    const restore = random.pick([
      undefined,
      fromSchedules,
      fromSchedules,
      fromLocation(destination),
    ]);
    this.#owner = stage.newOwner("production", firstFiles(restore, this.#schedule(destination)));
    this.#owner.isImageOld = random.chance(15);
    stage.isBusy = random.chance(50);
  }

  readonly events: Readonly<Record<string, () => Promise<unknown>>> = {
    prefix: () =>
      this.#editSchedule("prefix", () => ({
        destination: bucket(
          this.#random.pick(["production", "moved", this.#owner.newName("prefix")]),
        ),
      })),
    continuous: () =>
      this.#editSchedule("continuous", (it) => ({
        continuous: it.continuous ? undefined : continuous.continuous,
      })),
    suspension: () => this.#editSchedule("suspension", (it) => ({ suspend: !it.suspend })),
    schedules: () =>
      this.#owner.edit("schedules", ({ schedules }) => {
        const name = this.#random.pick(["nightly", "second", "second"]);
        const destination = this.#random.pick([bucket("production"), bucket("second"), volume]);
        const { encryption } = Object.values(schedules)[0] ?? {};
        if (name in schedules) delete schedules[name];
        else
          schedules[name] = { ...this.#schedule(destination), ...(encryption && { encryption }) };
      }),
    keys: () => this.#changeKeys(),
    secrets: () => this.#toggleSecret(),
    bootstrap: () => this.#owner.edit("bootstrap", (files) => setRestore(files, this.#bootstrap())),
    choice: () => this.#leaveChoice(),
    restore: () => this.#restoreInPlace(),
    rotation: () =>
      this.#owner.edit("rotates the CA of its Kubernetes", () => {
        this.#owner.site = this.#owner.newName("site");
        this.#owner.isImageOld = false;
      }),
    hibernation: () => this.#hibernate(!this.#owner.isHibernated),
    staging: () => this.#toggleStaging(),
  };

  async begin(): Promise<void> {
    await this.#owner.open(this.#arrival());
    if (this.#random.chance(85)) await this.pass();
  }

  /** A jump leaves out the runs before its end. Beside a second cluster, that would look like a silence. */
  async pass(): Promise<void> {
    const isAlone = this.#stage.owners.length === 1;
    await this.#stage.pass(isAlone ? this.#random.pick([1, 1, 3, 10, 45]) : 1);
  }

  async lose(): Promise<void> {
    const random = this.#random;
    const owner = this.#owner;
    if (owner.isHibernated) await this.#hibernate(false);
    const of = random.chance(75) ? "namespace" : "Kubernetes";
    await owner.loseAndOpen(
      { of, keepsDisk: of === "namespace" && random.chance(50) },
      this.#arrival(),
      random.pick(["any", "newest"] as const),
    );
  }

  #arrival(): Arrival {
    const random = this.#random;
    const places = new Map(kinds.map((it) => [it, random.next32()]));
    return {
      first: kinds.toSorted((a, b) => (places.get(a) ?? 0) - (places.get(b) ?? 0)),
      laterWave: random.chance(30)
        ? random.pick(["secrets", "schedules", "restores", "restores"] as const)
        : undefined,
      pauseMs: random.pick([0, 100, 300]),
    };
  }

  #schedule(destination: ScheduleSpec["destination"]): ScheduleSpec {
    const random = this.#random;
    return scheduleTo(destination, {
      ...(random.chance(45) && continuous),
      ...(random.chance(15) && { schedule: "0 3 * * 4" }),
      retention: random.pick([{ keepLast: 1 }, { keepLast: 3 }, { keepDaily: 7, keepMonthly: 12 }]),
    });
  }

  #anySchedule(): [name: string, spec: ScheduleSpec] | undefined {
    return this.#random.pick(Object.entries(this.#owner.files.schedules));
  }

  async #editSchedule(
    what: string,
    change: (spec: ScheduleSpec) => Parameters<typeof editSchedule>[2],
  ): Promise<void> {
    const [name, spec] = this.#anySchedule() ?? [];
    if (name && spec)
      await this.#owner.edit(what, (files) => editSchedule(files, name, change(spec)));
  }

  /** Takes a Secret out of the files, or puts it back. */
  async #toggleSecret(): Promise<void> {
    const owner = this.#owner;
    const name = this.#random.pick(["s3-keys", `key-${this.#keys}`]);
    const secret = owner.files.secrets[name] ?? owner.safe[name];
    if (secret === undefined) return;
    owner.safe[name] = secret;
    await owner.edit("secrets", ({ secrets }) => {
      if (name in secrets) delete secrets[name];
      else secrets[name] = secret;
    });
    // The operator has no watch of Secrets, and reads them once in five minutes.
    owner.scene.world.skip(300_000);
    await owner.settle();
  }

  /** A new Secret has the earlier keys too, as the manual says. */
  #changeKeys(): Promise<void> {
    const name = `key-${++this.#keys}`;
    const isPublic = this.#random.chance(25);
    const encryption = isPublic
      ? { recipients: [recipientOf(this.#keys)] }
      : { identitySecretRef: { name } };
    return this.#owner.edit("keys", (files) => {
      this.#owner.keysChangedMs = this.#owner.scene.world.nowMs;
      this.#owner.safe[name] = keysUpTo(this.#keys);
      if (!isPublic) files.secrets[name] = keysUpTo(this.#keys);
      for (const schedule in files.schedules) editSchedule(files, schedule, { encryption });
    });
  }

  #bootstrap(): BootstrapRestore | undefined {
    const [name = "nightly", { destination, encryption } = scheduleTo(bucket("production"))] =
      this.#anySchedule() ?? [];
    const { identitySecretRef } = encryption ?? {};
    const located = destination.s3
      ? fromLocation(destination)
      : { source: { location: destination } };
    return this.#random.pick([
      undefined,
      fromSchedules,
      {} as BootstrapRestore,
      located,
      { ...located, ...(identitySecretRef && { encryption: { identitySecretRef } }) },
      { source: { scheduleRef: { name } } },
    ]);
  }

  /** Names a state that is stored today, as for a migration, and leaves that in the files. */
  async #leaveChoice(): Promise<void> {
    const owner = this.#owner;
    const [name, spec] = this.#anySchedule() ?? [];
    if (spec === undefined) return;
    const location = spec.destination;
    const stored = this.#stage.checks.storages.restorable([owner.storageAt(location)]);
    const { key, kind, state } = stored.at(-1) ?? {};
    const history = owner.namespace.schedules.find((it) => it.metadata.name === name)?.status
      ?.archive?.history;
    if (key === undefined || state === undefined) return;
    const ofLog = this.#random.pick([
      { targetRevision: state.revision },
      history ? { history } : {},
    ]);
    const source = kind === "backup" ? { location: { ...location, key } } : { location, ...ofLog };
    await owner.edit("chooses a state", (files) => setRestore(files, { source }));
  }

  /** The EtcdRestore stays in the files if it has succeeded. */
  async #restoreInPlace(): Promise<void> {
    const owner = this.#owner;
    const [schedule, spec] = this.#anySchedule() ?? [];
    if (schedule === undefined || spec === undefined || owner.isHibernated) return;
    const stored = this.#stage.checks.storages.restorable([owner.storageAt(spec.destination)]);
    const own = stored.filter(
      (it) => it.kind === "backup" && this.#stage.checks.ownerOf(it.state.life) === owner,
    );
    const { key } = this.#random.pick(own) ?? {};
    const { identitySecretRef } = spec.encryption ?? {};
    const source =
      key && this.#random.chance(50)
        ? { location: { ...spec.destination, key } }
        : { scheduleRef: { name: schedule } };
    const name = owner.newName("undo");
    const before = owner.namespace.serving;
    await owner.edit("restores in place", ({ restores }) => {
      restores[name] = {
        mode: "InPlace",
        clusterRef: { name: clusterName },
        source,
        ...(identitySecretRef && { encryption: { identitySecretRef } }),
      };
    });
    if (owner.namespace.serving === before)
      await owner.edit("gives the restore up", ({ restores }) => delete restores[name]);
    owner.write();
  }

  #hibernate(enabled: boolean): Promise<void> {
    return this.#owner.edit("hibernation", (files) => {
      files.cluster = { ...files.cluster, hibernation: { enabled } };
    });
  }

  async #toggleStaging(): Promise<void> {
    const [owner, running] = this.#stage.owners as [Owner, Owner?];
    if (running) return await running.leave();
    const { hibernation: _, ...cluster } = owner.files.cluster;
    const files = structuredClone({ ...owner.files, cluster, restores: {} });
    for (const name in files.schedules) editSchedule(files, name, { retention: { keepLast: 1 } });
    const staging = this.#stage.newOwner(owner.newName("staging"), files);
    Object.assign(staging.safe, owner.safe);
    const intent = this.#random.pick(["nothing", "apart", "copy", "copy"] as const);
    if (!(await staging.open(this.#arrival(), intent))) await staging.leave();
  }
}
