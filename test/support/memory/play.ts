/** Runs rows of the table, on as few clusters as they allow. */
import { present } from "../../../src/base/assert.ts";
import { messageOf } from "../../../src/base/errors.ts";
import type { Seat } from "./companions.ts";
import { COMPANIONS, type MemoryRow, STORES } from "./rows.ts";
import { SHARE_MAX, type Stage, type StageOptions, withStage } from "./stage.ts";

/** `text` has the peak of each step, and what the companion got. */
export type RowResult = { readonly row: MemoryRow; readonly hasPassed: boolean; readonly text: string };

async function playRow(stage: Stage, row: MemoryRow): Promise<void> {
  const { cluster } = stage;
  const coordinator = await cluster.awaitCoordinator();
  const followers = cluster.others(coordinator).map(({ index }) => index);
  const seatOf = (place: Seat["place"]): Seat => ({
    place,
    index: place === "coordinator" ? coordinator : present(followers[0], "there is a follower"),
  });
  const [first, ...rest] = row.at.map(seatOf);
  const seat = present(first, "the companion has a server");
  stage.writer = row.writers === "same" ? seat.index : present(followers[1], "there is a third server");
  await present(COMPANIONS[row.companion], "the companion exists")(stage, [seat, ...rest]);
  if (!stage.fits) {
    throw new Error(`a server reached ${100 * SHARE_MAX} % of its limit`);
  }
}

/** Takes rows off `queue` for as long as they can share one cluster. A row that fails spoils its cluster. */
async function playOnOneCluster(queue: MemoryRow[], options: StageOptions, report: (result: RowResult) => void): Promise<void> {
  let row = present(queue.shift(), "a row is left");
  const { isShared, prepare } = STORES[row.store];
  let cells: string[] = [];
  try {
    await withStage(options, async (stage) => {
      cells = stage.cells;
      await stage.grantLease();
      await prepare(stage);
      await playRow(stage, row);
      while (isShared && queue[0]?.store === row.store) {
        report({ row, hasPassed: true, text: cells.splice(0).join(", ") });
        row = present(queue.shift(), "a row is left");
        await playRow(stage, row);
      }
    });
    report({ row, hasPassed: true, text: cells.join(", ") });
  } catch (error) {
    report({ row, hasPassed: false, text: [...cells, `FAILED: ${messageOf(error).split("\n")[0]}`].join(", ") });
  }
}

/** Reports each row as soon as it has ended. */
export async function playRows(rows: readonly MemoryRow[], options: StageOptions, report: (result: RowResult) => void): Promise<void> {
  const queue = [...rows];
  while (queue.length > 0) {
    await playOnOneCluster(queue, options, report);
  }
}
