/** Tells the operator, in the log and in `status`, that the store is nearly full or refuses writes. It never refuses anything itself. */
import { formatBytes } from "../../../base/quantities.ts";
import { QUOTA_SHARE_HIGH } from "../../../base/quota-share.ts";
import { MICROS_A_MILLI } from "../../../base/time.ts";
import type { Micros } from "../../../paxos/terms/ids.ts";
import type { KvStats } from "../../kv/kv-store.ts";
import type { Applier } from "../loop/applier.ts";
import type { Logger } from "../terms/logger.ts";

/** A store that hovers at a threshold logs at most one line in this time. */
const CHECK_INTERVAL_MS = 1000;
const HIGH = `${QUOTA_SHARE_HIGH * 100} %`;
const REMEDY = "Delete keys, or raise quota_bytes on every server.";

const NOTICES = {
  roomy: { level: "info", code: "quota-ok", text: `The data fills less than ${HIGH} of its quota again.` },
  high: { level: "warn", code: "quota-high", text: `The data fills ${HIGH} of its quota or more.` },
  full: { level: "error", code: "quota-full", text: "The store is full: writes that add data are refused." },
  stopped: {
    level: "error",
    code: "quota-alarm",
    text: "An operator has raised the alarm NOSPACE: puts and lease grants are refused until `synod alarm disarm`.",
  },
} as const;

type Filling = keyof typeof NOTICES;
type QuotaMonitorOptions = { readonly log: Logger; readonly applier: Pick<Applier, "store"> };

function fillingOf({ isFull, alarms, liveBytes, quotaBytes }: KvStats): Filling {
  if (alarms.length > 0) {
    return "stopped";
  }
  if (isFull) {
    return "full";
  }
  return liveBytes >= quotaBytes * QUOTA_SHARE_HIGH ? "high" : "roomy";
}

function fillingText(filling: Filling, { liveBytes, quotaBytes }: KvStats): string {
  const { text } = NOTICES[filling];
  const use = `The data takes ${formatBytes(liveBytes)} of ${formatBytes(quotaBytes)}.`;
  return filling === "high" || filling === "full" ? `${text} ${use} ${REMEDY}` : text;
}

function fencedText(revision: number): string {
  return `The store is fenced at ${revision}: writes are refused and no lease expires until \`synod fence --lift\`.`;
}

/** Logs each change between a roomy, a nearly full and a full store, and each change of the fence. */
export class QuotaMonitor {
  private readonly options: QuotaMonitorOptions;
  private logged: Filling = "roomy";
  private wasFenced = false;
  private nextCheck: Micros = 0;

  constructor(options: QuotaMonitorOptions) {
    this.options = options;
  }

  get warnings(): readonly string[] {
    const stats = this.options.applier.store.stats();
    const filling = fillingOf(stats);
    return [...(stats.isFenced ? [fencedText(stats.revision)] : []), ...(filling === "roomy" ? [] : [fillingText(filling, stats)])];
  }

  tick(now: Micros): void {
    const { isFenced, revision } = this.options.applier.store;
    if (isFenced !== this.wasFenced) {
      this.wasFenced = isFenced;
      this.options.log.log(isFenced ? "warn" : "info", "fence", isFenced ? fencedText(revision) : "The fence is lifted.");
    }
    if (now < this.nextCheck) {
      return;
    }
    this.nextCheck = now + CHECK_INTERVAL_MS * MICROS_A_MILLI;
    const stats = this.options.applier.store.stats();
    const filling = fillingOf(stats);
    if (filling !== this.logged) {
      this.logged = filling;
      const { level, code } = NOTICES[filling];
      this.options.log.log(level, code, fillingText(filling, stats), { bytes: stats.liveBytes, quotaBytes: stats.quotaBytes });
    }
  }
}
