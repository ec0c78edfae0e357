/** `synod archive changes`. It prints as it reads, so `head` ends it early. */

import { newestTimeline, type Timeline } from "../../archive/format/catalog.ts";
import { completeMsOf, type LastHeaders, readLastHeaders } from "../../archive/read/age.ts";
import { type Change, changesOf } from "../../archive/read/changes.ts";
import { DOUBT_MS_MAX, describeGap, gapsOf, mayOverlap, type Period, periodOf } from "../../archive/read/gaps.ts";
import { isoTime, timelinesNamed } from "../../archive/read/point.ts";
import type { ArchiveReader } from "../../archive/read/reader.ts";
import { BrokenLog } from "../../archive/read/replay.ts";
import { formatDuration } from "../../base/quantities.ts";
import { badArgument, CliError, EXIT } from "../../terminal/errors.ts";
import { numberFlag, textFlag } from "../../terminal/flags.ts";
import { note, print } from "../../terminal/output/print.ts";
import { bytesOf, printable, textOf } from "../../terminal/output/text.ts";
import type { Job } from "../frame/command.ts";
import { openFor } from "./open.ts";
import { timeFlag } from "./options.ts";

export async function runChanges(job: Job): Promise<void> {
  const { flags } = job;
  const [url = "", prefix = ""] = job.args;
  const [sinceMs = 0, untilMs = Number.POSITIVE_INFINITY] = [timeFlag(flags, "since"), timeFlag(flags, "until")];
  if (sinceMs > untilMs) {
    throw badArgument(`--since is ${isoTime(sinceMs)}, which is after --until`, "the earlier time for --since");
  }
  const keysMin = numberFlag(flags, "min-keys", 1) ?? 1;
  const isJson = textFlag(flags, "writeOut") === "json";
  const archive = await openFor(url, flags);
  const timelines = timelinesNamed(archive, textFlag(flags, "timeline"));
  const breaks: string[] = [];
  let shown: string | undefined;
  for (const timeline of timelines) {
    for await (const changes of changesOf(archive, timeline, { prefix: bytesOf(prefix), sinceMs, untilMs })) {
      if (changes instanceof BrokenLog) {
        breaks.push(`${changes.message}, so changes after revision ${changes.goodLast} are left out`);
        continue;
      }
      const lines = changes
        .filter(({ puts, deletes }) => puts + deletes >= keysMin)
        .map((change) => (isJson ? jsonOf(change, timeline.name) : lineOf(change)));
      if (lines.length > 0) {
        const title = timelines.length > 1 ? [`Timeline ${timeline.name}`] : [];
        const heading = isJson || shown === timeline.name ? [] : [...title, columns("REVISION", "WRITTEN BY", "PUTS", "DELETES", "KEYS")];
        shown = timeline.name;
        await print([...heading, ...lines]);
      }
    }
  }
  const [headers, asked] = [await readLastHeaders(archive), { fromMs: sinceMs, untilMs }];
  const gaps = gapsOf(timelines, headers).filter((gap) => mayOverlap(gap, asked));
  for (const gap of gaps) {
    archive.warn(describeGap(gap));
  }
  if (breaks.length > 0) {
    throw new CliError(breaks.join("; "), { exitCode: EXIT.io, hint: "synod archive verify, which lists all that is wrong" });
  }
  if (shown === undefined && gaps.length > 0) {
    throw new CliError("no archived revision matches, but one may be lost in a gap", {
      exitCode: EXIT.io,
      hint: "synod archive extract --rev for the states before and after the gap, which synod archive list shows",
    });
  }
  const remarks = [...(shown === undefined ? ["No archived revision matches."] : []), ...describeEnds(archive, timelines, headers, asked)];
  if (remarks.length > 0) {
    note(remarks.join(" "));
  }
}

/** Where the time that was asked for reaches beyond the archive. */
function describeEnds(archive: ArchiveReader, timelines: readonly Timeline[], headers: LastHeaders, asked: Period): readonly string[] {
  const periods = timelines.flatMap((timeline) => periodOf(timeline, headers) ?? []);
  const [first, last, newest] = [periods[0], periods.at(-1), timelines.at(-1)];
  if (first === undefined || last === undefined) {
    return [];
  }
  const endMs = (newest === newestTimeline(archive.catalog) ? completeMsOf(archive, headers) : undefined) ?? last.untilMs;
  const begin = `The archive begins at ${isoTime(first.fromMs)}.`;
  const end = `The archive ends at revision ${newest?.last}, as of ${isoTime(endMs)}.`;
  return [...(asked.fromMs > 0 && asked.fromMs < first.fromMs ? [begin] : []), ...(asked.untilMs > endMs ? [end] : [])];
}

function lineOf({ revision, afterMs, writtenMs, puts, deletes, prefix }: Change): string {
  const doubtMs = writtenMs - (afterMs ?? writtenMs);
  const doubt = afterMs === undefined ? "  (or earlier)" : doubtMs > DOUBT_MS_MAX ? `  (up to ${formatDuration(doubtMs)} earlier)` : "";
  // What several keys have in common may end inside a character.
  const keys = puts + deletes === 1 ? printable(textOf(prefix)) : `${printable(textOf(prefix).replace(/[\udc80-\udcff]+$/u, ""))}*`;
  return columns(String(revision), isoTime(writtenMs), String(puts || "-"), String(deletes || "-"), keys + doubt);
}

function columns(...[revision, time, puts, deletes, keys]: readonly [string, string, string, string, string]): string {
  return `${revision.padStart(10)}  ${time.padEnd(24)}  ${puts.padStart(7)}  ${deletes.padStart(7)}  ${keys}`;
}

function jsonOf({ revision, afterMs, writtenMs, puts, deletes, prefix }: Change, timeline: string): string {
  const writtenAfter = afterMs === undefined ? undefined : isoTime(afterMs);
  return JSON.stringify({
    timeline,
    revision,
    writtenAfter,
    writtenBy: isoTime(writtenMs),
    puts,
    deletes,
    prefix: prefix.toBase64(),
  });
}
