/** fast-check with the run's seed. Left alone, it would take one from the clock. */
import * as fc from "fast-check";
import { SEED } from "./run-settings.ts";

fc.configureGlobal({ seed: SEED });

export { fc };
