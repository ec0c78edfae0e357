/**
 * `npm run check -- differential --operations N [--seed N] [--users]`: random requests of etcd's API to Synod and to etcd 3.7, whose
 * answers must be equal. Exits 1 at the first difference, and prints it. With --users several users ask.
 */
import { parseArgs } from "node:util";
import { etcdToCompare } from "../../support/etcd.ts";
import { flagsOf, numberOf } from "../../support/flags.ts";
import { withBoth } from "../../support/stores.ts";
import { compareWithEtcd, type Tally } from "./differential.ts";
import { compareUsers } from "./users-differential.ts";

/** One pair of servers gets this many operations: later requests then meet a store that is not too full of history. */
const OPERATIONS_A_SEED = 10_000;

function report(tally: Tally): string {
  return [...tally].map(([name, { asked, refused }]) => `${name} ${asked} (${refused} refused)`).join(", ");
}

async function main(): Promise<number> {
  const usage = "npm run check -- differential --operations 100000 [--seed N] [--users]";
  const read = () =>
    parseArgs({
      options: { operations: { type: "string", default: "10000" }, seed: { type: "string", default: "1" }, users: { type: "boolean" } },
    }).values;
  const flags = flagsOf(read, usage);
  const operations = numberOf("operations", flags.operations, { min: 1, max: 100_000_000, isWhole: true });
  const first = numberOf("seed", flags.seed, { min: 0, max: 0xffff_ffff, isWhole: true });
  const program = etcdToCompare()?.program;
  const compare = flags.users ? compareUsers : compareWithEtcd;
  if (program === undefined) {
    console.error("Without etcd there is nothing to compare with.");
    return 1;
  }
  for (let done = 0, seed = first; done < operations; done += OPERATIONS_A_SEED, seed++) {
    const count = Math.min(OPERATIONS_A_SEED, operations - done);
    await withBoth(async (endpoints) => {
      console.log(`seed ${seed}: ${count} requests, no difference: ${report(await compare({ endpoints, seed, operations: count }))}`);
    }, program);
  }
  return 0;
}

process.exitCode = await main().catch((error: unknown) => {
  console.error((error as Error).message);
  return 1;
});
