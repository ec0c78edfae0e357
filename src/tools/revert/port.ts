/** The store of a command, as revert/ needs it. */
import type { Caller } from "../../client/calls/caller.ts";
import { hasCode, isPassing } from "../../client/checks.ts";
import { type Page, readPages } from "../../client/store/reads.ts";
import { insist, keepAlive, within } from "../../client/waiting.ts";
import { hasSoundWatches } from "../../client/watch/watch-stream.ts";
import { Watches } from "../../client/watch/watches.ts";
import { notWrittenAfter, writtenAt } from "../../client/wire/compares.ts";
import { EVENT_TYPE, KV, Maintenance, NO_PUTS } from "../../client/wire/etcd.ts";
import type { Heard, RangeOptions, Refusal, Span, Stop, StorePort, Txn, TxnAnswer, WatchRequest } from "../../revert/port.ts";
import { Room } from "../keys/room.ts";

/** A transaction is repeated for this long while the servers are away: enough for an election or a restart. */
const RETRY_MS_MAX = 30_000;
/** A watch that owes an answer and stays silent for this long is taken for lost. */
const BEHIND_MS_MAX = 60_000;
/** etcd drops a request for progress while the watch is behind, so it is repeated. */
const ASK_EVERY_MS = 50;
/** The heap for a key that is to be written, and for one whose deletion is only noted. */
const STEP_BYTES = 1200;
export const NOTED_BYTES = 300;

/** For the keys of a plan, or of a watch. */
export function roomOfRevert(itemBytes = STEP_BYTES): Room {
  return new Room({ itemBytes, remedy: "several runs with longer prefixes" });
}

export class CallerPort implements StorePort {
  private readonly caller: Caller;
  private readonly closing = new AbortController();

  constructor(caller: Caller) {
    this.caller = caller;
  }

  range(span: Span, { revision, keysOnly = false }: RangeOptions): AsyncIterable<Page> {
    return readPages(this.caller, { ...span, keysOnly }, { at: revision });
  }

  async txn({ guards, puts, deletes, reads }: Txn, stop: Stop): Promise<TxnAnswer> {
    const request = {
      compare: guards.map(({ written, revision, ...span }) =>
        written === "at" ? writtenAt(span.key, revision) : notWrittenAfter(span, revision),
      ),
      success: [...puts.map((requestPut) => ({ requestPut })), ...deletes.map((requestDeleteRange) => ({ requestDeleteRange }))],
      failure: reads.map((requestRange) => ({ requestRange })),
    };
    const mayPass = (error: unknown): boolean => (isPassing(error) || hasCode(error, "session-expired")) && !stop.aborted;
    const bounds = { endsAt: performance.now() + RETRY_MS_MAX };
    const { succeeded, header, responses } = await keepAlive(insist(() => this.caller.write(KV.txn, request), bounds, mayPass));
    return {
      succeeded,
      revision: header.revision,
      deletedKeys: responses.reduce((sum, { responseDeleteRange }) => sum + (responseDeleteRange?.deleted ?? 0), 0),
      found: succeeded ? [] : responses.map(({ responseRange }) => responseRange?.kvs ?? []),
    };
  }

  async *watch({ key, rangeEnd, revisionFrom, progressTo, isForHistory }: WatchRequest): AsyncGenerator<Heard, void> {
    const request = { key, rangeEnd, startRevision: revisionFrom, ...(isForHistory && { prevKv: true, filters: NO_PUTS }) };
    const watches = new Watches(this.caller, this.closing.signal);
    let revision = revisionFrom - 1;
    const isBehind = (): boolean => revision < progressTo;
    const asking = setInterval(() => isBehind() && watches.askProgress(), ASK_EVERY_MS).unref();
    const room = roomOfRevert(isForHistory ? STEP_BYTES : NOTED_BYTES); // for one response; the reader counts what it keeps
    let deletions: Array<Heard["deletions"][number]> = [];
    try {
      for await (const { header, events, fragment } of watches.from(request, { wantsProgress: isBehind, inParts: true })) {
        for (const { kv, prevKv } of events.filter(({ type }) => type === EVENT_TYPE.delete)) {
          room.take(kv.key.length);
          deletions.push({ key: kv.key, revision: kv.modRevision, previous: prevKv });
        }
        if (!fragment) {
          revision = events.at(-1)?.kv.modRevision ?? header.revision;
          yield { deletions, revision };
          for (const { key } of deletions) {
            room.free(key.length);
          }
          deletions = [];
        }
      }
    } finally {
      clearInterval(asking);
    }
  }

  async reportsProgress(): Promise<boolean> {
    try {
      return hasSoundWatches((await this.caller.read(Maintenance.status, {})).version);
    } catch (error) {
      if (isPassing(error)) {
        throw error;
      }
      return false; // as `WatchStream` decides for a server that hides its version
    }
  }

  inTime<T>(work: Promise<T>): Promise<T> {
    return within(work, { endsAt: performance.now() + BEHIND_MS_MAX }, "the watch");
  }

  refusalOf(error: unknown): Refusal | undefined {
    if (hasCode(error, "lost")) {
      return "lease-ended";
    }
    return hasCode(error, "compacted") ? "compacted" : hasCode(error, "too-large") ? "too-large" : undefined;
  }

  [Symbol.dispose](): void {
    this.closing.abort();
  }
}
