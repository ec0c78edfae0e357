/**
 * How much history the coordinator keeps (PROTOCOL §5.2). A retention by age or by revisions is honoured as far as quota and memory allow.
 * It must never be cut short without a warning.
 */
import { formatBytes } from "../../../base/quantities.ts";
import { MICROS_A_MILLI } from "../../../base/time.ts";
import { utf8Encode } from "../../../base/utf8.ts";
import type { Micros } from "../../../paxos/terms/ids.ts";
import type { KvStore } from "../../kv/kv-store.ts";
import type { Clock } from "../../ports/clock.ts";
import type { ServerConfig } from "../terms/config.ts";
import type { Logger } from "../terms/logger.ts";
import { historyBytesWithin } from "../terms/memory.ts";

/** History that exceeds its limit is cut to this share of it, so that compactions are rare. A retention loses less. */
const SHARE_KEPT = 0.5;
const SHARE_KEPT_OF_RETENTION = 0.875;
/** How often history is cut to `history_max_revisions`. It is etcd's interval, on which those rely who keep very few revisions. */
export const REVISIONS_INTERVAL_MS = 300_000;
/** How long a retention that was cut short is warned of. */
export const WARNING_MS = 3_600_000;
/** Kubernetes notes its compactions under this key. It needs the history since the last one, as if that were a retention. */
const KUBERNETES_KEY = utf8Encode("compact_rev_key");

export type RetentionOptions = {
  readonly config: Pick<ServerConfig, "historyMaxRevisions" | "historyMaxBytes" | "isSet">;
  readonly memory: { readonly bytes: number };
  readonly clock: Pick<Clock, "nowMicros">;
  readonly log: Logger;
};

export class Retention {
  private readonly options: RetentionOptions;
  private revisionsDue: Micros | null = null;
  private warning: { readonly text: string; readonly until: Micros } | null = null;
  /** How often this server has cut a retention short. */
  cuts = 0;

  constructor(options: RetentionOptions) {
    this.options = options;
  }

  get warnings(): readonly string[] {
    return this.warningsAt(this.options.clock.nowMicros());
  }

  private warningsAt(now: Micros): readonly string[] {
    return this.warning !== null && now < this.warning.until ? [this.warning.text] : [];
  }

  /** The revision to compact to for `history_max_revisions`; 0 if that is not due. */
  targetByRevisions(now: Micros, store: KvStore): number {
    const { historyMaxRevisions } = this.options.config;
    const isDue = historyMaxRevisions > 0 && this.revisionsDue !== null && now >= this.revisionsDue;
    if (isDue || this.revisionsDue === null) {
      this.revisionsDue = now + REVISIONS_INTERVAL_MS * MICROS_A_MILLI;
    }
    return isDue ? store.revision - historyMaxRevisions - 1 : 0;
  }

  /** Whether history has outgrown the memory. A second of writes may be too much then. */
  isUrgent(store: KvStore): boolean {
    return store.stats().historyBytes > historyBytesWithin(this.options.memory.bytes, store.footprintBytes);
  }

  /** The revision to compact to for the size of the history; 0 if it fits. Up to `expired`, history is past its retention. */
  targetByBytes(now: Micros, store: KvStore, expired: number): number {
    const { config, memory } = this.options;
    const { historyBytes, quotaBytes } = store.stats();
    const isAsked = config.isSet.historyMaxAgeMs || config.historyMaxRevisions > 0 || store.peek(KUBERNETES_KEY) !== undefined;
    const limits = [
      { bytes: isAsked && !config.isSet.historyMaxBytes ? Number.POSITIVE_INFINITY : config.historyMaxBytes, name: "history_max_bytes" },
      { bytes: quotaBytes, name: "quota_bytes" },
      { bytes: historyBytesWithin(memory.bytes, store.footprintBytes), name: "the memory of the smallest server (max_memory_bytes)" },
    ];
    const limit = limits.reduce((least, one) => (one.bytes < least.bytes ? one : least));
    if (historyBytes <= limit.bytes) {
      return 0;
    }
    const target = Math.min(store.revisionLeaving(limit.bytes * (isAsked ? SHARE_KEPT_OF_RETENTION : SHARE_KEPT)), store.revision - 1);
    const surplus = config.historyMaxRevisions > 0 ? store.revision - config.historyMaxRevisions - 1 : 0;
    if (target > Math.max(expired, surplus, store.compactedRevision)) {
      const reason = `because it exceeded ${formatBytes(limit.bytes)}`;
      this.options.log.log(
        "info",
        "history-cut",
        `History is compacted up to revision ${target}, ${reason}: that is what ${limit.name} allows.`,
      );
      if (isAsked) {
        this.warn(now, `History was compacted before its retention was over, ${reason}. Raise ${limit.name}, or keep less.`);
      }
    }
    return target;
  }

  private warn(now: Micros, text: string): void {
    this.cuts++;
    if (this.warningsAt(now).length === 0) {
      this.options.log.log("warn", "retention-cut", text);
      this.warning = { text, until: now + WARNING_MS * MICROS_A_MILLI };
    }
  }
}
