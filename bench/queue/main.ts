/** `npm run bench -- queue`: the client's work queue beside etcd's recipe, beside BullMQ, and under a stampede. It prints three tables. */
import { parseArgs } from "node:util";
import { fail, flagsOf, numberOf } from "../../test/support/flags.ts";
import { MACHINE_TEXT } from "../../test/support/page.ts";
import { ROOT } from "../../test/support/processes.ts";
import { synodAt } from "../common/systems.ts";
import { fullName } from "../common/text.ts";
import { besideBullMq } from "./bullmq.ts";
import type { Pace } from "./load.ts";
import { besideRecipe } from "./recipe.ts";
import { stampede } from "./stampede.ts";

const TABLES: Readonly<Record<string, (pace: Pace) => Promise<string>>> = { recipe: besideRecipe, bullmq: besideBullMq, stampede };

const options = {
  seconds: { type: "string", default: "3" },
  rounds: { type: "string", default: "3" },
  tables: { type: "string", default: Object.keys(TABLES).join() },
} as const;
const flags = flagsOf(() => parseArgs({ options }).values, "npm run bench -- queue --seconds 1 --rounds 1 --tables bullmq");
const pace = {
  synod: synodAt(ROOT),
  measureMs: 1000 * numberOf("seconds", flags.seconds, { min: 0.1, max: 60, isWhole: false }),
  rounds: numberOf("rounds", flags.rounds, { min: 1, max: 9, isWhole: true }),
};
const chosen = flags.tables.split(",").map((name) => TABLES[name] ?? fail(`no table is named ${name}\ntry: ${Object.keys(TABLES)}`));

console.log(`${fullName(pace.synod)}.\n${MACHINE_TEXT}`);
for (const measure of chosen) {
  console.log(`\n${await measure(pace)}`);
}
