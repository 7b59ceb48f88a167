// A primary and a replica under Patroni, and the check that they keep their roles.

import assert from "node:assert/strict";
import { Hopeless, NotYet, until } from "../../../rigs/until.ts";
import { type Patroni, type PatroniOptions, startPatroni } from "./patroni.ts";

const leads = /no action.*the leader with the lock/g;
const follows = /no action.*following a leader/g;
const changesRole = /(demot|promot)(ed|ing) self/i;

export interface Database {
  readonly primary: Patroni;
  readonly replica: Patroni;
}

export async function startDatabase(
  stack: AsyncDisposableStack,
  options: Omit<PatroniOptions, "name">,
): Promise<Database> {
  const primary = stack.use(await startPatroni({ ...options, name: "primary" }));
  await untilCycles(primary, leads);
  await primary.sql("create table orders (id serial)");
  const replica = stack.use(await startPatroni({ ...options, name: "replica" }));
  await untilCycles(replica, follows);
  return { primary, replica };
}

/** Resolves when both have confirmed their roles anew, and a new row has reached the replica. */
export async function assertNoFailover({ primary, replica }: Database): Promise<void> {
  const from = replica.log().length;
  await untilCycles(primary, leads);
  await untilCycles(replica, follows, from);
  await primary.sql("insert into orders default values");
  const count = "select count(*) from orders";
  const rows = await primary.sql(count);
  await until(`the row at ${replica.name}`, async () => (await replica.sql(count)) === rows);
  assert.equal(await replica.sql("select pg_is_in_recovery()"), "t");
}

/** Waits for two more cycles with this result. Rejects if Patroni has ever changed its role. */
async function untilCycles(
  patroni: Patroni,
  result: RegExp,
  from = patroni.log().length,
): Promise<void> {
  const look = (): true => {
    const log = patroni.log();
    const at = log.search(changesRole);
    if (at >= 0) {
      throw new Hopeless(
        `${patroni.name} changed its role:\n${log.slice(0, at + 200).slice(-4000)}`,
      );
    }
    if ((log.slice(from).match(result) ?? []).length < 2) throw new NotYet(log.slice(-4000));
    return true;
  };
  await until(`${patroni.name} to log ${result}`, look, 120, 250);
}
