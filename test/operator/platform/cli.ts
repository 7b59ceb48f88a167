// `npm run search -- operator`. --seed N repeats one seed.

import { searchSeeds } from "../seed-search.ts";
import { playJobSeed } from "./job-sweep.ts";
import { playSeed } from "./sweep.ts";

/** A story of Jobs runs the whole operator, and takes much longer. */
const jobsEvery = 5;

await searchSeeds(async (seed) => {
  playSeed(seed);
  if (seed % jobsEvery === 0) await playJobSeed(seed);
});
