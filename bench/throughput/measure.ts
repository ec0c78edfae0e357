/** Measures rows one after another. A row that fails is noted, and the others go on. */

import { randomInt } from "node:crypto";
import type { System } from "../common/systems.ts";
import { Contest, type Pace } from "./contest.ts";
import { type RowResult, type Run, summary } from "./report.ts";
import type { Row } from "./rows.ts";

export const FULL: Pace = {
  rounds: 5,
  settleMs: 6000,
  clusterWarmUpMs: 20_000,
  firstWarmUpMs: 2000,
  seed: randomInt(1e6),
  measureMs: 1000,
  productionMs: 3000,
  pacedCallsMin: 1800,
  countMs: 4000,
  ageMs: 30_000,
  idleMs: 2000,
  faultMs: 3000,
};

/** `onRow` gets the run so far after each row. */
export async function measureAll(rows: readonly Row[], systems: readonly System[], pace: Pace, onRow?: (run: Run) => void): Promise<Run> {
  const contest = new Contest(pace);
  const results: RowResult[] = [];
  const failed: string[] = [];
  const soFar = (): Run => ({ systems, pace, results, remarks: [...failed, ...contest.repeated] });
  try {
    for (const row of rows) {
      try {
        const result = { row, ...(await contest.measure(row, systems)) };
        console.error(summary({ systems, pace, results: [result], remarks: [] }));
        results.push(result);
      } catch (error) {
        failed.push(`FAILED ${(error as Error).message}`);
        console.error(failed.at(-1));
        process.exitCode = 1;
      }
      onRow?.(soFar());
    }
  } finally {
    await contest.close();
  }
  return soFar();
}
