/**
 * One call of Watch: any number of watchers under ids of their own. Events wait in the history, not here, while the client reads slowly; other
 * answers are kept, and no further request is taken until they have left. A watcher's `created` leaves before anything else of it.
 */

import { compareBytes } from "../../../base/bytes.ts";
import { errorText } from "../../../core/kv/error.ts";
import { FIRST_KEY, isOpenEnd, type Revision } from "../../../core/kv/model.ts";
import type { TimerHandle } from "../../../core/ports/clock.ts";
import type { Server } from "../../../core/server/server.ts";
import { StoreError } from "../../../core/server/terms/store-error.ts";
import type { Events } from "../../../core/server/watch/events.ts";
import type { Interest } from "../../../core/server/watch/interest.ts";
import type { WatchClient, Watcher } from "../../../core/server/watch/watcher.ts";
import type { Outflow, ServerStream } from "../../../grpc/terms/service.ts";
import { WatchCreateRequest_FilterType as Filter, type WatchCreateRequest, WatchRequestSchema } from "../../gen/etcd/rpc_pb.ts";
import { failureOf } from "../../rpc/handlers.ts";
import { checkLapse, isProved } from "../../rpc/lapse.ts";
import { decodeCopy, numberOf } from "../../rpc/messages.ts";
import { goErrorText, ofStoreError, stopped } from "../../rpc/terms/etcd-errors.ts";
import type { Failure } from "../../rpc/terms/failure.ts";
import { every } from "../../rpc/terms/timers.ts";
import { toRead, type Who } from "../../rpc/who.ts";
import { isFromProxy } from "./grpc-proxy.ts";
import { type Addressee, type Answer, idBytes, type WatchResponses } from "./watch-responses.ts";

/** The watch id of responses that belong to no watcher: a refusal, or the progress of all. */
const NO_WATCHER = -1n;

/** The most long responses that wait behind others on one server. Each takes about 3 KB, for which no buffer is charged. */
export const LONG_WAITING_MAX = 2048;

const EMPTY_RANGE = "mvcc: watcher range is empty";
const TAKEN_ID = "mvcc: duplicate watch ID provided on the WatchStream";

export type WatchBackend = Pick<Server, "watches" | "identity" | "term" | "clock"> & {
  readonly store: Pick<Server["store"], "revision" | "compactedRevision">;
};

export type WatchStreamOptions = {
  readonly server: WatchBackend;
  readonly responses: WatchResponses;
  readonly who: Who;
  readonly progressMs: number;
};

/** One watcher, as the stream knows it. */
type Entry = Addressee & {
  readonly interest: Interest;
  readonly progressNotify: boolean;
  /** It was sent no event since the last progress check. */
  isQuiet: boolean;
  /** The revision of its start or its last events, where its client would resume. */
  resumesAt: number;
  watcher: Watcher | null;
};

export class WatchStream {
  private readonly stream: ServerStream;
  private readonly options: WatchStreamOptions;
  private readonly entries = new Map<bigint, Entry>();
  private readonly watchers = new Set<Watcher>();
  private nextId = 0n;
  /** The client reads slowly: nothing is even encoded for it until the stream takes messages again. */
  private isFull = false;
  /** Answers that wait for that. */
  private readonly held: (Uint8Array | Outflow)[] = [];
  /** The watchers that have been given a long response since the stream last took messages. */
  private readonly haveLong = new Set<Entry>();
  private asksProgress = false;
  /** A request waits for today's rights, and those behind it for their turn. */
  private awaitsRights = false;
  /** Its proof has held at some time. Otherwise each watcher is refused: a client that resumed would only bring the same proof again. */
  private wasProved: boolean;
  private readonly label: string;
  private readonly unfollow: () => void;
  private timer: TimerHandle | undefined;

  constructor(stream: ServerStream, options: WatchStreamOptions) {
    this.stream = stream;
    this.options = options;
    this.label = options.who.label;
    this.wasProved = isProved(options.who);
    this.unfollow = options.who.follow(() => this.endsByLapse() || this.cancelForbidden());
    stream.onMessage((message) => this.onRequest(message));
    stream.onDrain(() => this.goOn());
    stream.onCancel(() => this.close());
  }

  /** Ends the call, and its watchers with it. */
  end({ status, text, trailers }: Failure): void {
    this.close();
    this.stream.end(status, text, trailers);
  }

  private close(): void {
    this.timer?.cancel();
    this.unfollow();
    for (const watcher of this.watchers) {
      this.options.server.watches.end(watcher);
    }
    this.watchers.clear();
    this.entries.clear();
    this.forgetLong();
    this.held.splice(0).forEach(drop);
  }

  private onRequest(message: Uint8Array): void {
    try {
      const { requestUnion: request } = decodeCopy(WatchRequestSchema, message);
      if (request.case === "createRequest") {
        this.create(request.value);
      } else if (request.case === "cancelRequest") {
        this.cancel(request.value.watchId);
      } else if (request.case === "progressRequest") {
        this.askProgress();
      }
    } catch (error) {
      this.end(failureOf(error));
    }
  }

  // --- watchers -----------------------------------------------------------------------------------------------------

  /** A server that is behind catches up before it refuses: the right may just have been granted. */
  private create(request: WatchCreateRequest): void {
    if (this.endsByLapse()) {
      return;
    }
    const { who } = this.options;
    const interest = interestOf(request);
    if (who.lack(toRead(interest)) === undefined) {
      this.begin(request, interest);
      return;
    }
    this.awaitsRights = true;
    this.stream.pause();
    who.confirmRights(() => {
      this.awaitsRights = false;
      if (!this.stream.closed) {
        const refused = who.checkRead(interest);
        refused === undefined ? this.begin(request, interest) : this.deny(request, refused);
        this.takeRequests();
      }
    });
  }

  private begin(request: WatchCreateRequest, interest: Interest): void {
    const { server } = this.options;
    this.wasProved = true;
    const refusal = this.refusalOf(request, interest);
    if (refusal !== null) {
      this.refuse(refusal);
      return;
    }
    const id = request.watchId === 0n ? this.freeId() : request.watchId;
    const { fragment, progressNotify } = request;
    const { revision, compactedRevision } = server.store;
    const asked = numberOf(request.startRevision);
    // A compaction keeps the newest revision. A jump of revisions, as by a restore, does not, but that revision has no events to miss.
    const start = asked === revision && compactedRevision === revision ? asked + 1 : asked;
    const resumesAt = start || revision;
    const entry: Entry = {
      id,
      idBytes: idBytes(id),
      stream: this.stream,
      interest,
      fragment,
      progressNotify,
      isQuiet: true,
      resumesAt,
      watcher: null,
    };
    const watcher = server.watches.watch(interest, start, this.clientOf(entry), this.stream.caller);
    if (watcher instanceof StoreError) {
      this.refuseFor(watcher);
      return;
    }
    entry.watcher = watcher;
    this.entries.set(id, entry);
    this.watchers.add(watcher);
    this.say(watcher.since, { watchId: id, created: true });
    if (progressNotify) {
      this.timer ??= every(this.options.server.clock, this.options.progressMs, () => this.notifyProgress());
    }
  }

  /** The reason to refuse this watcher, or null. */
  private refusalOf({ startRevision, watchId }: WatchCreateRequest, { key, rangeEnd }: Interest): string | null {
    if (startRevision < 0n) {
      return errorText("compacted");
    }
    if (rangeEnd !== undefined && !isOpenEnd(rangeEnd) && compareBytes(key, rangeEnd) >= 0) {
      return EMPTY_RANGE;
    }
    return this.entries.has(watchId) && watchId !== 0n ? TAKEN_ID : null;
  }

  private refuse(cancelReason: string): void {
    this.say(this.options.server.store.revision, { watchId: NO_WATCHER, created: true, canceled: true, cancelReason });
  }

  /** The clients of a proxy whose token has ended are made to watch again, which gives it a fresh one. */
  private deny(request: WatchCreateRequest, refused: Failure): void {
    const cancelReason = goErrorText(refused);
    if (isProved(this.options.who) || !isFromProxy(request, this.stream.metadata)) {
      this.refuse(cancelReason);
      return;
    }
    // A client that resumes at the revision of this "compaction" misses no event.
    const { revision } = this.options.server.store;
    const watchId = this.freeId();
    this.say(revision, { watchId, created: true });
    this.say(0, { watchId, canceled: true, cancelReason, compactRevision: request.startRevision || BigInt(revision) });
  }

  private refuseFor(error: StoreError): void {
    if (error.code === "unavailable") {
      this.end(stopped(error.message));
    } else {
      this.options.who.logLimit(error.message);
      this.refuse(ofStoreError(error).text);
    }
  }

  private freeId(): bigint {
    while (this.entries.has(this.nextId)) {
      this.nextId++;
    }
    return this.nextId++;
  }

  /** A stream outlives the time of its JWT, also for new watchers: a proxy adds those of other clients to it, and cannot log in. */
  private endsByLapse(): boolean {
    const lapse = this.wasProved ? checkLapse(this.options.who, "continue") : undefined;
    if (lapse === undefined) {
      return false;
    }
    // The client of a watcher that has been quiet since before a compaction could not resume.
    for (const entry of this.entries.values()) {
      if (entry.resumesAt <= this.options.server.store.compactedRevision) {
        this.sayProgress(entry);
      }
    }
    this.end(lapse);
    return true;
  }

  private cancelForbidden(): void {
    for (const { id, interest } of this.entries.values()) {
      const refused = this.options.who.checkRead(interest);
      if (refused !== undefined) {
        this.cancel(id, goErrorText(refused));
      }
    }
  }

  private cancel(watchId: bigint, cancelReason = ""): void {
    const watcher = this.entries.get(watchId)?.watcher;
    if (watcher != null) {
      this.options.server.watches.end(watcher);
      this.watchers.delete(watcher);
      this.entries.delete(watchId);
      this.say(this.options.server.store.revision, { watchId, canceled: true, cancelReason });
    }
  }

  private clientOf(entry: Entry): WatchClient {
    return {
      label: this.label,
      onEvents: (events, revision) => this.sendEvents(entry, events, revision),
      // Its id stays taken until the client cancels it, as it does when it hears this.
      onCompacted: (lowest) => this.say(0, { watchId: entry.id, canceled: true, compactRevision: BigInt(lowest) }),
      onEnd: (error) => this.end(stopped(error.message)),
    };
  }

  // --- what leaves --------------------------------------------------------------------------------------------------

  private sendEvents(entry: Entry, events: Events, revision: Revision): boolean {
    const { responses } = this.options;
    if (this.isFull && !this.mayHold(entry, events)) {
      return false;
    }
    const response = responses.responseOf(events, revision, entry);
    if (this.isFull) {
      this.push(response instanceof Uint8Array ? responses.outflowOf(response, entry) : response);
    } else if (!this.send(response, entry.idBytes)) {
      drop(response);
      return false;
    }
    if (this.isFull && !this.haveLong.has(entry)) {
      this.haveLong.add(entry);
      responses.longCount++;
    }
    entry.isQuiet = false;
    entry.resumesAt = revision;
    return true;
  }

  /**
   * A long response fills the stream however fast its client reads. So each other watcher may have one wait behind it. Otherwise they would
   * get a large revision one by one, and the history would be read again for each.
   */
  private mayHold(entry: Entry, events: Events): boolean {
    const { responses } = this.options;
    return (
      this.haveLong.size > 0 && !this.haveLong.has(entry) && responses.longCount < LONG_WAITING_MAX && !responses.isShort(events, entry)
    );
  }

  private forgetLong(): void {
    this.options.responses.longCount -= this.haveLong.size;
    this.haveLong.clear();
  }

  /** The answer speaks for every event that left before it (PROTOCOL §5.4). */
  private askProgress(): void {
    if (!this.asksProgress && this.watchers.size > 0) {
      this.asksProgress = true;
      this.options.server.watches.askProgress(this.watchers, (revision) => {
        this.asksProgress = false;
        if (revision !== null) {
          this.say(revision, { watchId: NO_WATCHER });
        }
      });
    }
  }

  private notifyProgress(): void {
    if (this.isFull) {
      return; // notifications would pile up here
    }
    for (const entry of this.entries.values()) {
      if (entry.progressNotify && entry.isQuiet) {
        this.sayProgress(entry);
      }
      entry.isQuiet = true;
    }
  }

  private sayProgress({ id, watcher }: Entry): void {
    const revision = watcher && this.options.server.watches.progressOf(new Set([watcher]));
    if (revision !== null) {
      this.say(revision, { watchId: id });
    }
  }

  private say(revision: number, fields: Answer): void {
    this.push(this.options.responses.plain(revision, fields));
  }

  /** Sends an answer, or keeps it until there is room. */
  private push(message: Uint8Array | Outflow): void {
    if (this.stream.closed) {
      drop(message);
    } else if (this.isFull || !this.send(message)) {
      this.held.push(message);
      this.stream.pause();
    }
  }

  private send(message: Uint8Array | Outflow, rest?: Uint8Array): boolean {
    const isShort = message instanceof Uint8Array;
    const isTaken = isShort ? this.stream.send(message, rest) : this.stream.sendLong(message);
    this.isFull = !isTaken || !isShort;
    return isTaken;
  }

  private takeRequests(): void {
    if (this.held.length === 0 && !this.awaitsRights) {
      this.stream.resume();
    }
  }

  /** The client reads again. */
  private goOn(): void {
    this.isFull = false;
    for (let next = this.held[0]; next !== undefined && !this.isFull; next = this.held[0]) {
      if (this.send(next)) {
        this.held.shift();
      }
    }
    if (!this.isFull) {
      this.forgetLong();
      this.takeRequests();
      for (const watcher of this.watchers) {
        this.options.server.watches.resume(watcher);
      }
    }
  }
}

function drop(answer: Uint8Array | Outflow): void {
  if (!(answer instanceof Uint8Array)) {
    answer.close();
  }
}

function interestOf({ key, rangeEnd, filters, prevKv }: WatchCreateRequest): Interest {
  return {
    key: key.length === 0 ? FIRST_KEY : key,
    rangeEnd: rangeEnd.length === 0 ? undefined : rangeEnd,
    puts: !filters.includes(Filter.NOPUT),
    deletes: !filters.includes(Filter.NODELETE),
    withPrevious: prevKv,
  };
}
