/** `synod archive verify`. */

import { readLastHeaders } from "../../archive/read/age.ts";
import { describeGap, gapsOf } from "../../archive/read/gaps.ts";
import { timelinesNamed } from "../../archive/read/point.ts";
import { Damage } from "../../archive/read/reader.ts";
import { hasExpiredSince, verifyArchive } from "../../archive/read/verify.ts";
import { counted, formatBytes } from "../../base/quantities.ts";
import { CliError, EXIT } from "../../terminal/errors.ts";
import { type Flags, textFlag } from "../../terminal/flags.ts";
import type { Job } from "../frame/command.ts";
import { openFor, warnOfStrays } from "./open.ts";

const ATTEMPTS_MAX = 3;

export async function runVerify(job: Job): Promise<void> {
  const { flags } = job;
  const [url = ""] = job.args;
  const { archive, timelines, problems, worst, objects, bytes, rebuilt, isLocked } = await verifyAsItStands(url, flags);
  const isWhole = worst === undefined && timelines.some(({ spans }) => spans.length > 0);
  const result = {
    simple: () => [
      ...problems,
      `${archive.bucket.url}: ${isWhole ? "whole" : "not whole"}. Read ${counted(objects, "object")}, ${formatBytes(bytes)}.`,
      isLocked
        ? "It is encrypted, so only checksums and continuity were verified. With --identity the contents are too."
        : `Contents were opened${rebuilt === 0 ? "" : `, and ${counted(rebuilt, "base")} found equal to the one before plus the log`}.`,
    ],
    json: () => ({ isWhole, problems: [...problems], objects, bytes, hasOpenedContents: !isLocked, rebuiltBases: rebuilt }),
  };
  await job.show(result);
  warnOfStrays(archive);
  for (const gap of gapsOf(timelines, await readLastHeaders(archive))) {
    archive.warn(describeGap(gap));
  }
  if (worst !== undefined) {
    const damage = new Damage(`the archive has ${counted(problems.size, "problem")}`, worst.damage.cause);
    const next = "synod archive run --base-every 1m, until it has written a new base";
    const error = archive.refusal(damage, worst.timeline, worst.goodLast);
    throw error.with({ hint: damage.isNewer ? error.hint : `another copy of the objects that are named\nor ${next}` });
  }
  if (!isWhole) {
    throw new CliError("the archive has no finished base", { exitCode: EXIT.io, hint: "the log of synod archive run" });
  }
}

/** Begins again if the archiver's retention has deleted what it was about to read. */
async function verifyAsItStands(url: string, flags: Flags) {
  for (let attempt = 1; ; attempt++) {
    const archive = await openFor(url, flags);
    const timelines = timelinesNamed(archive, textFlag(flags, "timeline"));
    const verdict = await verifyArchive(archive, timelines);
    if (verdict.worst === undefined || attempt === ATTEMPTS_MAX || !(await hasExpiredSince(archive))) {
      return { archive, timelines, ...verdict };
    }
  }
}
