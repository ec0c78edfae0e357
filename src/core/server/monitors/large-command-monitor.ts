/** Tells those who wait for a large command, and the log, how far it has come. */
import { MICROS_A_MILLI, MILLIS_A_SECOND } from "../../../base/time.ts";
import type { Micros } from "../../../paxos/terms/ids.ts";
import type { Applier } from "../loop/applier.ts";
import type { Logger } from "../terms/logger.ts";

/** A batch counts as large once it has taken this long. */
const LARGE_MS = 500;
const LOG_INTERVAL_MS = 5000;

type LargeCommandMonitorOptions = { readonly log: Logger; readonly applier: Pick<Applier, "store" | "applied" | "isBusy"> };

export class LargeCommandMonitor {
  private readonly options: LargeCommandMonitorOptions;
  /** The batch that was under way at the last tick. */
  private batch: { readonly after: number; readonly since: Micros; millis: number; lines: number } | null = null;

  constructor(options: LargeCommandMonitorOptions) {
    this.options = options;
  }

  get warnings(): readonly string[] {
    const { progress } = this;
    return progress === null ? [] : [progress];
  }

  /** Null unless a large command is being applied. */
  get progress(): string | null {
    const { store, applied } = this.options.applier;
    if (this.batch?.after !== applied || this.batch.millis < LARGE_MS) {
      return null;
    }
    const changes = store.changesUnderWay > 0 ? `, and has changed ${store.changesUnderWay} keys` : "";
    const seconds = Math.ceil(this.batch.millis / MILLIS_A_SECOND);
    return `A large command has run for ${seconds} s on this server${changes}. Writes and linearizable reads wait for its end.`;
  }

  tick(now: Micros): void {
    const { applier, log } = this.options;
    if (!applier.isBusy) {
      this.batch = null;
      return;
    }
    const batch = this.batch?.after === applier.applied ? this.batch : { after: applier.applied, since: now, millis: 0, lines: 0 };
    this.batch = batch;
    batch.millis = (now - batch.since) / MICROS_A_MILLI;
    const { progress } = this;
    if (progress !== null && batch.millis >= batch.lines * LOG_INTERVAL_MS) {
      batch.lines++;
      log.log("info", "large-command", progress);
    }
  }
}
