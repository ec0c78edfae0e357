/** Which server the page talks to. It must never leave one that works: people would see the name jump. */
import { obstacleAt } from "../../src/api/operator/diagnosis.ts";
import type { ServerRow } from "../../src/api/operator/gather.ts";

/** 0: on the side that can write; 1: answers; 2: does not. */
function rankOf({ status }: ServerRow): number {
  return status === undefined ? 2 : obstacleAt(status) === "" && status.coordinator !== "" ? 0 : 1;
}

/** The endpoints that can be asked, the best one first, `current` first among equals. */
export function inOrder(rows: readonly ServerRow[], current: string): readonly string[] {
  return rows
    .filter(({ endpoint }) => endpoint !== "")
    .map((row) => ({ endpoint: row.endpoint, rank: rankOf(row) + (row.endpoint === current ? 0 : 0.5) }))
    .sort((a, b) => a.rank - b.rank)
    .map(({ endpoint }) => endpoint);
}
