/** Knows the base on which a recording's log rests: takes new ones, and trusts none that it has not read back. */

import { formatBytes } from "../../base/quantities.ts";
import type { Source } from "../../follow/cluster.ts";
import type { Bucket } from "../bucket/bucket.ts";
import { BucketFailure } from "../bucket/failure.ts";
import { recordedMsOf } from "../format/bases.ts";
import type { Timeline } from "../format/catalog.ts";
import { type Extent, manifestName } from "../format/names.ts";
import { usersVersion } from "../format/object.ts";
import { type CopyOptions, copySnapshot } from "./base-copy.ts";
import type { LogWriter } from "./log-writer.ts";
import { type KnownBase, logReaches, readsBack } from "./read-back.ts";
import type { BaseState } from "./schedule.ts";
import type { RunStatus } from "./status.ts";

/** What an archiver knows of bases, by the names of their manifests. It outlasts a recording. */
export type BaseVerdicts = Map<string, "copying" | "given-up" | "whole" | "damaged">;

export type KeeperOptions = Omit<CopyOptions, "onBegin"> & {
  readonly bucket: Bucket;
  readonly verdicts: BaseVerdicts;
  readonly status: RunStatus;
  readonly note: (text: string) => void;
  readonly warn: (text: string) => void;
};

export class BaseKeeper {
  current: KnownBase | undefined;
  private readonly options: KeeperOptions;
  private readonly log: LogWriter;
  private readonly signal: AbortSignal;

  constructor(options: KeeperOptions, log: LogWriter, signal: AbortSignal) {
    this.options = options;
    this.log = log;
    this.signal = signal;
  }

  /** A base without totals does not tell how long the log has grown since, so it counts as old. */
  get state(): BaseState | undefined {
    if (this.current === undefined) {
      return undefined;
    }
    const { header, timeMs } = this.current;
    const [then, now] = [header.totals ?? { recordedMs: Number.NEGATIVE_INFINITY, logBytes: 0 }, this.log.totals];
    return {
      ageMs: Math.max(now.recordedMs - then.recordedMs, this.options.clock.now().timeMs - timeMs),
      fileBytes: header.fileBytes,
      logBytes: now.logBytes - then.logBytes,
      usersVersion: usersVersion(header.authRevision, header.hasAuth),
    };
  }

  /** Takes the newest base from which the log leads to `revision`. If that is damaged or objects were lost there is none, and one is due. */
  choose({ bases, spans }: Timeline, revision: number): void {
    const nowMs = this.options.clock.now().timeMs;
    // One that is dated in the future would restore no time until then.
    const newest = bases.findLast(({ timeMs }) => timeMs <= nowMs);
    if (newest !== undefined) {
      // So that the next base sorts after it, also at the same revision.
      this.options.clock.continueFrom(recordedMsOf(newest) + 1);
    }
    if (newest?.flaw !== undefined) {
      this.condemn(newest);
    }
    const isUsable = spans.some((span) => span.last >= revision && span.bases.some((base) => base === newest));
    const header = isUsable && newest !== undefined && this.options.verdicts.get(newest.manifest) !== "damaged" ? newest.header : undefined;
    this.current = newest && header && { ...newest, header };
  }

  get isReadBack(): boolean {
    return this.current !== undefined && this.options.verdicts.has(manifestName(this.current));
  }

  /** Reads the current base back, and its log up to `revision`, unless this archiver has written or read that base. */
  async readBack(revision: number): Promise<void> {
    const { bucket, verdicts } = this.options;
    const base = this.current;
    if (base === undefined || this.isReadBack) {
      return;
    }
    const hasPieces = await readsBack(bucket, base, base.header, this.signal);
    if (hasPieces && (await logReaches(bucket, base, revision, this.signal))) {
      verdicts.set(manifestName(base), "whole");
    } else {
      this.condemn(base, hasPieces ? "is followed by a damaged log" : undefined);
      this.current = this.current === base ? undefined : this.current;
    }
  }

  /** `storeLog` resolves once the bucket has the log up to a revision. `persist` repeats a write, so that a copy is not wasted. */
  async take(source: Source, steps: { storeLog(revision: number): Promise<void>; persist(write: () => Promise<unknown>): Promise<void> }) {
    const { bucket, objects, verdicts, status } = this.options;
    const [totals, partBefore] = [this.log.totals, this.log.stored.part];
    let name: string | undefined;
    const onBegin = (base: Extent): void => {
      name = manifestName(base);
      verdicts.set(name, "copying");
    };
    try {
      const { extent, header: copied } = await copySnapshot(source, { ...this.options, onBegin });
      const header = { ...copied, partBefore, totals: { ...totals, recordedMs: this.log.totals.recordedMs } };
      let isWhole = false;
      await steps.persist(async () => (isWhole = await readsBack(bucket, extent, header, this.signal)));
      if (!isWhole) {
        status.damagedBases++;
        throw new BucketFailure("unavailable", `${bucket.url} does not give back the base that was just written`, { code: "base-lost" });
      }
      await steps.storeLog(extent.last);
      await steps.persist(() => objects.put(manifestName(extent), header));
      verdicts.set(manifestName(extent), "whole");
      this.current = { ...extent, header };
      const stored = formatBytes(copied.pieceBytes.reduce((sum, bytes) => sum + bytes, 0));
      this.options.note(`Saved a base at revision ${extent.last}: ${formatBytes(header.fileBytes)}, stored as ${stored}, and read back.`);
    } catch (error) {
      if (name !== undefined) {
        verdicts.set(name, "given-up");
      }
      throw error;
    }
  }

  private condemn(base: Extent, flaw = "is damaged"): void {
    const { verdicts, status, warn } = this.options;
    if (verdicts.get(manifestName(base)) !== "damaged") {
      verdicts.set(manifestName(base), "damaged");
      status.damagedBases++;
      warn(`The base at revision ${base.last} ${flaw}, so a new one is saved. Run synod archive verify.`);
    }
  }
}
