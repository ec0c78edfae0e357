/** `synod queue status`, as a table, as JSON and as Prometheus' text. */
import { formatDuration } from "../../base/quantities.ts";
import type { QueueStatus } from "../../client/api.ts";
import { gauge } from "../../main/http/metrics/family.ts";
import { textOf } from "../../main/http/metrics/text-format.ts";
import { isSet, textFlag } from "../../terminal/flags.ts";
import { note, printJson, printText } from "../../terminal/output/print.ts";
import { renderTextTable } from "../../terminal/output/table.ts";
import { printable } from "../../terminal/output/text.ts";
import type { StoreJob } from "../frame/command.ts";
import { narrowedText } from "../keys/browse.ts";
import { queuesUnder } from "./find.ts";
import { isUnused, queueOf, warnOfUnused } from "./named.ts";

type Row = QueueStatus & { readonly name: string };

const GAUGES: ReadonlyArray<readonly [name: string, help: string, valueOf: (row: Row) => number]> = [
  ["waiting_jobs", "Jobs that no worker has yet, due or delayed.", (row) => row.waiting],
  ["due_jobs", "Waiting jobs that a worker may take now.", (row) => row.due],
  ["running_jobs", "Jobs that a worker has claimed.", (row) => row.running],
  ["failed_jobs", "Jobs that wait to be retried or discarded.", (row) => row.failed],
  ["workers", "Workers of the queue.", (row) => row.workers],
  ["oldest_due_age_seconds", "Time since the oldest due job became due; 0 if none is due.", (row) => (ageMsOf(row) ?? 0) / 1000],
];

export async function showStatus(job: StoreJob): Promise<void> {
  const names = new Set(await namesOf(job));
  const rows = await Promise.all(Array.from(names, async (name) => ({ name, ...(await queueOf(job, name).status()) })));
  switch (textFlag(job.flags, "writeOut")) {
    case "json":
      return await printJson(rows.map((row) => ({ ...row, oldestDueAt: row.oldestDueAt?.toISOString() ?? null })));
    case "prometheus":
      return await printText(metricsOf(rows));
    default:
      return await printTable(rows);
  }
}

async function namesOf({ args, flags, client }: StoreJob): Promise<readonly string[]> {
  if (args.length > 0 && !isSet(flags, "prefix")) {
    return args;
  }
  const onNarrowed = (user: string): void => note(narrowedText(user));
  const found = await Promise.all(
    (args.length === 0 ? [""] : args).map((prefix) => queuesUnder(client.core.caller, prefix, { onNarrowed })),
  );
  return found.flat();
}

/** A row of zeros would make a mistyped name look like a healthy queue. */
async function printTable(rows: readonly Row[]): Promise<void> {
  const cells = rows.filter((row) => !isUnused(row)).map(cellsOf);
  if (cells.length > 0) {
    await printText(
      await renderTextTable(["WAITING", "DUE", "OLDEST", "RUNNING", "FAILED", "WORKERS", "QUEUE"], cells, [0, 1, 2, 3, 4, 5]),
    );
  }
  for (const { name } of rows.filter(isUnused)) {
    warnOfUnused(name);
  }
  if (rows.length === 0) {
    note("No queue has a job or a worker.");
  }
}

/** The name comes last, so that a long one moves no number. */
function cellsOf(row: Row): readonly string[] {
  const { waiting, due, running, failed, workers, name } = row;
  const ageMs = ageMsOf(row);
  return [waiting, due, ageMs === undefined ? "-" : formatDuration(ageMs), running, failed, workers, printable(name)].map(String);
}

function metricsOf(rows: readonly Row[]): string {
  const families = GAUGES.map(([name, help, read]) => {
    const samples = rows.map((row) => ({ labels: { queue: row.name }, value: read(row) }));
    return gauge(`synod_queue_${name}`, help, samples);
  });
  return families.map(textOf).join("");
}

/** The producer's clock may be ahead of ours. */
function ageMsOf({ oldestDueAt }: Row): number | undefined {
  return oldestDueAt && Math.max(0, Date.now() - oldestDueAt.getTime());
}
