// `npm run search -- advice`. --seed N repeats one seed.

import { searchSeeds } from "../seed-search.ts";
import { playSeed } from "./trial.ts";

await searchSeeds(playSeed);
