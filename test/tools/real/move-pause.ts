/** `npm run bench -- move`: how long writes pause when a mirror moves a busy cluster. A move that loses anything gives no figure. */
import { parseArgs } from "node:util";
import { flagsOf, numberOf } from "../../support/flags.ts";
import { MACHINE_TEXT, tableOf } from "../../support/page.ts";
import { moveByMirror } from "./moves.ts";
import { runTrip, step } from "./trip.ts";
import { amidWrites, holdingLock, secondsText, seenText } from "./witnesses.ts";

const options = {
  rate: { type: "string", default: "600" },
  "rate-back": { type: "string" },
  rounds: { type: "string", default: "3" },
  keep: { type: "boolean", default: false },
} as const;
const flags = flagsOf(() => parseArgs({ options }).values, "npm run bench -- move [--rate 600] [--rate-back N] [--rounds 3] [--keep]");
const RATES = { min: 10, max: 10_000, isWhole: true };
const rate = numberOf("rate", flags.rate, RATES);
const rateBack = numberOf("rate-back", flags["rate-back"] ?? flags.rate, RATES);
const rounds = numberOf("rounds", flags.rounds, { min: 1, max: 10, isWhole: true });

await runTrip(flags.keep, async (trip) => {
  const rows: string[][] = [];
  for (const to of Array.from({ length: rounds }, () => [trip.synod, trip.etcd]).flat()) {
    await step(`mirror to ${to.name}`, async () => {
      const seen = await holdingLock(trip, () => amidWrites(trip, to === trip.etcd ? rateBack : rate, () => moveByMirror(trip, to)));
      const untilSwitch = ((seen.movedAt - seen.direct.pausedAt) / 1000).toFixed(2);
      rows.push([`to ${to.name}`, seen.direct.rate.toFixed(0), untilSwitch, secondsText(seen.direct), secondsText(seen.api)]);
      return seenText(seen);
    });
  }
  const table = tableOf(["move", "writes a second", "last write to switch, s", "pause, s", "pause through the API server, s"], rows);
  console.log(`\n${MACHINE_TEXT}\n\n${table}`);
});
