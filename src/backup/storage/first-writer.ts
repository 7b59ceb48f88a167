/** Lets the first of several writers win a key, also on a storage that does not enforce a write's condition (DESIGN.md#the-first-writer-wins). */

import { createHash } from "node:crypto";
import { BackupError, isOf } from "../errors.ts";
import type { Destination, Voting } from "../types.ts";

/** One writer's support for some bytes, stored as `KEY.vote-ROUND-HASH`. The object has those bytes. */
interface Vote {
  readonly round: number;
  readonly hash: string;
}

/** A writer without a rival takes two steps, and one with a rival about five. */
const stepsMax = 32;
const pauseMaxMs = 2000;
/** The pauses between the listings of a writer whose own vote is missing. They add up to six seconds. */
const listingPausesMs = [50, 100, 200, 400, 750, 1500, 3000];
const bytesMax = 64 << 10;

/**
 * Afterwards the key has the bytes of one writer, and keeps them. Only a read tells whose they are.
 * A call that fails or is killed after its second vote may still win, as a write whose answer is lost may.
 */
export async function offer(
  destination: Destination,
  key: string,
  bytes: Uint8Array,
): Promise<void> {
  const { voting } = destination;
  // An older release may leave no votes. And a damaged vote does not matter once the key is written.
  if (voting && (await isTaken(destination, key))) return;
  const chosen = voting ? await agreeOn(destination, voting, key, bytes) : bytes;
  // The condition of this write decides against an older release that does not vote.
  try {
    await destination.writeSmall(key, chosen);
  } catch (error) {
    if (!isOf(error, ["AlreadyExists"])) throw error;
  }
}

/** It reads the key, as the caller will. A listing may show an object earlier. */
async function isTaken(destination: Destination, key: string): Promise<boolean> {
  try {
    return (await destination.readSmall(key, bytesMax)) !== undefined;
  } catch (error) {
    if (isOf(error, ["InvalidSnapshot"])) return true;
    // S3 may report a missing object as denied. If the key is taken after all, the last write sees that.
    if (isOf(error, ["AccessDenied"])) return false;
    throw error;
  }
}

/**
 * Resolves to the same bytes for all writers of a key, so it is harmless if one overwrites another.
 *
 * A writer stores its vote, and then lists all votes. If another vote leads from round 2 on, it copies that
 * one. Otherwise it votes in the next round. It has decided once the round before its own has no other bytes.
 *
 * For example, A stores its vote of round 2, and sees no vote of B in round 1. Then B's vote of round 1 is
 * stored later, so B's listing has A's vote of round 2, and B copies it. B's bytes never get to round 2.
 */
async function agreeOn(
  destination: Destination,
  voting: Voting,
  key: string,
  offered: Uint8Array,
): Promise<Uint8Array> {
  let bytes = offered;
  let round = 1;
  let votes: Vote[] = [];
  for (let step = 0; step < stepsMax; step++) {
    const startMs = performance.now();
    const own = { round, hash: hashOf(bytes) };
    if (!includes(votes, own)) await voting.store(voteKey(key, own), bytes);
    votes = await listVotesWith(destination, voting, key, own);
    const leader = votes.reduce((best, it) => (isAhead(it, best) ? it : best));
    // No writer decides in round 1, and a vote there may be that of a writer who was killed long ago.
    if (leader.round > 1 && !isSame(leader, own)) {
      const leading = await readVote(destination, key, leader);
      // Ceph lists a new object a moment before it can be read.
      if (leading === undefined) continue;
      bytes = leading;
      round = leader.round;
      continue;
    }
    const hadRival = votes.some((it) => it.round === own.round - 1 && it.hash !== own.hash);
    if (round > 1 && !hadRival) return bytes;
    // Two writers at one pace can each lead in every round: one lists before the other's vote is
    // stored, and the other wins the tie. A random pause of about a step lets one get ahead.
    const stepMs = performance.now() - startMs;
    if (round > 2) await voting.pause(Math.random() * Math.min(3 * stepMs, pauseMaxMs));
    round++;
  }
  throw undecided(destination, key);
}

/** Waits for a listing that has `own`. One that lags behind the writes could lack a rival's vote too. */
async function listVotesWith(
  destination: Destination,
  voting: Voting,
  key: string,
  own: Vote,
): Promise<Vote[]> {
  for (let listings = 0; ; listings++) {
    const votes = await listVotes(destination, key);
    if (includes(votes, own)) return votes;
    const pauseMs = listingPausesMs[listings];
    if (pauseMs === undefined) throw undecided(destination, key);
    await voting.pause(pauseMs);
  }
}

const undecided = ({ uri }: Destination, key: string): BackupError =>
  new BackupError(
    "DestinationFailed",
    `The listings of ${uri} did not show who may write ${key}. ` +
      "It was not written. Check that the storage lists a new object at once.",
    { transient: true },
  );

const hashOf = (bytes: Uint8Array): string => createHash("sha256").update(bytes).digest("hex");

const votePrefix = (key: string): string => `${key}.vote-`;
const voteKey = (key: string, { round, hash }: Vote): string =>
  `${votePrefix(key)}${round}-${hash}`;

const isSame = (a: Vote, b: Vote): boolean => a.round === b.round && a.hash === b.hash;
const includes = (votes: readonly Vote[], vote: Vote): boolean =>
  votes.some((it) => isSame(it, vote));

/** The hash breaks a tie, so that writers who go in step choose the same vote. */
const isAhead = (a: Vote, b: Vote): boolean =>
  a.round === b.round ? a.hash < b.hash : a.round > b.round;

async function listVotes(destination: Destination, key: string): Promise<Vote[]> {
  const prefix = votePrefix(key);
  const votes: Vote[] = [];
  for await (const object of destination.list(prefix)) {
    const [, round, hash] =
      /^(\d{1,9})-([0-9a-f]{64})$/.exec(object.key.slice(prefix.length)) ?? [];
    if (hash !== undefined) votes.push({ round: Number(round), hash });
  }
  return votes;
}

async function readVote(
  destination: Destination,
  key: string,
  vote: Vote,
): Promise<Uint8Array | undefined> {
  const bytes = await destination.readSmall(voteKey(key, vote), bytesMax);
  if (bytes === undefined || hashOf(bytes) === vote.hash) return bytes;
  throw new BackupError(
    "DestinationFailed",
    `${voteKey(key, vote)} in ${destination.uri} is damaged, so ${key} was not written.`,
  );
}
