// `npm run search -- operator`. --seed N repeats one seed.

import { searchSeeds } from "../seed-search.ts";
import { playSeed } from "./sweep.ts";

await searchSeeds(playSeed);
