/**
 * LeaseKeepAlive: a stream of renewals. Many may be under way at a time, and their answers leave in the order of the requests. It must
 * never answer with a revision newer than the renewal: a client that finds its lease gone watches from there. And it must never give a client
 * more time than its lease has: clients of etcd count from the answer, however long that took (PROTOCOL §5.3, rule L5).
 */

import { FieldReader, numberTag } from "../../../base/field-reader.ts";
import { FIELD_BYTES_MAX, FieldWriter } from "../../../base/field-writer.ts";
import { Queue } from "../../../base/queue.ts";
import { hasAllKeys } from "../../../core/kv/auth/rights.ts";
import { type LeaseId, leaseId, NO_LEASE } from "../../../core/kv/model.ts";
import type { LeaseWaiter } from "../../../core/server/lease/lease-calls.ts";
import type { Server } from "../../../core/server/server.ts";
import { StoreError } from "../../../core/server/terms/store-error.ts";
import { ETCD_ELECTION_MS } from "../../../core/server/terms/wait-policy.ts";
import type { ServerStream } from "../../../grpc/terms/service.ts";
import type { Micros } from "../../../paxos/terms/ids.ts";
import { deadlineOf, type RawStreamHandler } from "../../rpc/calls.ts";
import { answering, type CallOptions, failStream } from "../../rpc/handlers.ts";
import { checkLapse } from "../../rpc/lapse.ts";
import { noteLeaseUser } from "../../rpc/lease-users.ts";
import { ofStoreError } from "../../rpc/terms/etcd-errors.ts";
import type { Failure } from "../../rpc/terms/failure.ts";
import type { Who } from "../../rpc/who.ts";
import { HEADER_BYTES_MAX, writeHeader } from "../header.ts";
import type { StreamGuard } from "../stream-guard.ts";
import { checkLeaseKeys } from "./lease-rights.ts";
import { secondsToName } from "./time-left.ts";

/** Renewals of one stream under way: above it the client has to wait. */
const UNDER_WAY_MAX = 1000;
/** Used when no time is left to report, because a TTL of 0 would mean that the lease is gone. The client retries. */
const TOO_LATE = ofStoreError(
  new StoreError("unavailable", "not-applied", "The lease was renewed, but the answer comes too late to count on."),
);

export type KeepAliveOptions = CallOptions & {
  readonly guard: Pick<StreamGuard, "add">;
  readonly server: Pick<Server, "store" | "nowMicros" | "identity" | "term" | "clock"> & {
    readonly leases: Pick<Server["leases"], "renew">;
  };
};

/** How long a question about a lease waits for the coordinator. As in etcd, there is time for two elections. */
export function leaseWaitMs({ requestTimeoutMs }: CallOptions["config"]): number {
  return requestTimeoutMs + 2 * ETCD_ELECTION_MS;
}

/** Renewals carry no policy: one that fails ends its stream, and the client may then give its leases up. */
export function keepAliveHandler({ server, config, guard }: KeepAliveOptions): RawStreamHandler {
  const waitMs = leaseWaitMs(config);
  return (stream, who) => {
    const renewals = new Renewals(server, stream, who, () => deadlineOf(server, stream.deadlineMs(), waitMs));
    guard.add(stream, (why) => failStream(stream, why));
    stream.onMessage((message) => answering(stream, () => renewals.take(message)));
    stream.onHalfClose(() => renewals.close());
    stream.onDrain(() => renewals.send());
  };
}

/** The fields of LeaseKeepAliveRequest and LeaseKeepAliveResponse, which are read and written by hand: programs send very many of them. */
const REQUEST_ID = numberTag(1);
const ID = 2;
const TTL = 3;
const RESPONSE_BYTES_MAX = HEADER_BYTES_MAX + 2 * FIELD_BYTES_MAX;

const fields = new FieldReader();
const writer = new FieldWriter();
/** Its content is copied before the next response. */
const scratch = new Uint8Array(RESPONSE_BYTES_MAX);

/** One renewal and, once known, its outcome: the seconds that the lease had from the request's arrival, or null if it does not exist. */
class Renewal implements LeaseWaiter {
  readonly id: LeaseId;
  readonly deadline: Micros;
  readonly arrivedAt: Micros;
  /** The store's revision before the renewal. */
  readonly revision: number;
  outcome: number | null | Failure | undefined;
  private readonly onSettled: () => void;

  constructor(id: LeaseId, { deadline, arrivedAt, revision }: Pick<Renewal, "deadline" | "arrivedAt" | "revision">, onSettled: () => void) {
    this.id = id;
    this.deadline = deadline;
    this.arrivedAt = arrivedAt;
    this.revision = revision;
    this.onSettled = onSettled;
  }

  done(seconds: number | null): void {
    this.outcome = seconds;
    this.onSettled();
  }

  fail(error: StoreError): void {
    this.refuse(ofStoreError(error));
  }

  refuse(failure: Failure): void {
    this.outcome = failure;
    this.onSettled();
  }
}

class Renewals {
  private readonly server: KeepAliveOptions["server"];
  private readonly stream: ServerStream;
  private readonly who: Who;
  private readonly client: string;
  private readonly deadline: () => number;
  /** In the order of the requests. */
  private readonly queue = new Queue<Renewal>();
  private isClosing = false;
  private isPaused = false;

  constructor(server: KeepAliveOptions["server"], stream: ServerStream, who: Who, deadline: () => number) {
    this.server = server;
    this.stream = stream;
    this.who = who;
    this.client = who.label;
    this.deadline = deadline;
  }

  take(message: Uint8Array): void {
    const { server } = this;
    const id = readId(message);
    const facts = { deadline: this.deadline(), arrivedAt: server.nowMicros(), revision: server.store.revision };
    const renewal = new Renewal(id, facts, this.send);
    this.queue.push(renewal);
    if (this.queue.size >= UNDER_WAY_MAX) {
      this.isPaused = true;
      this.stream.pause();
    }
    const lapse = checkLapse(this.who, "start");
    if (lapse !== undefined) {
      renewal.refuse(lapse);
    } else if (server.store.auth.isEnabled) {
      this.renew(renewal, false);
    } else {
      this.accept(renewal);
    }
  }

  /** A server that is behind catches up before it judges: it may lack the lease's keys, and clients give a lease up at the first refusal. */
  private renew(renewal: Renewal, isConfirmed: boolean): void {
    const { server, stream, who } = this;
    const check = { server, who, access: "write", isGone: () => stream.closed, isTentative: !isConfirmed } as const;
    checkLeaseKeys(check, renewal.id, (refusal) => {
      const isKnown = isConfirmed || hasAllKeys(server.store.auth, who.id, "write") || server.store.leases.get(renewal.id) !== undefined;
      if (refusal === undefined && isKnown) {
        this.accept(renewal);
      } else if (refusal !== undefined && (isConfirmed || stream.closed)) {
        renewal.refuse(refusal);
      } else {
        who.confirmRights(() => this.renew(renewal, true));
      }
    });
  }

  /** Only a client that may renew the lease counts as its user. */
  private accept(renewal: Renewal): void {
    noteLeaseUser(this.server, renewal.id, this.client);
    this.server.leases.renew(renewal.id, renewal);
  }

  /** The client sends nothing more. */
  close(): void {
    this.isClosing = true;
    this.send();
  }

  /** Sends the answers that are next in order, as far as the client takes them. */
  readonly send = (): void => {
    const { queue, stream } = this;
    for (let next = queue.peek(); next?.outcome !== undefined; next = queue.peek()) {
      const response = this.responseTo(next, next.outcome);
      if (!(response instanceof Uint8Array)) {
        failStream(stream, response);
        return;
      }
      if (!stream.send(response)) {
        break;
      }
      queue.shift();
    }
    if (queue.size === 0 && this.isClosing) {
      stream.end();
    } else if (this.isPaused && queue.size < UNDER_WAY_MAX / 2) {
      this.isPaused = false;
      stream.resume();
    }
  };

  /** The response as of now, allowing for the time spent waiting for the coordinator, for earlier answers or for the client. */
  private responseTo({ id, revision, arrivedAt }: Renewal, outcome: number | null | Failure): Uint8Array | Failure {
    if (outcome !== null && typeof outcome !== "number") {
      return outcome;
    }
    const seconds = outcome === null ? 0 : secondsToName(outcome, this.server.nowMicros() - arrivedAt);
    if (outcome !== null && seconds <= 0) {
      return TOO_LATE;
    }
    writeHeader(writer.begin(scratch), this.server, revision).int64(ID, id).number(TTL, seconds);
    return scratch.slice(0, writer.at);
  }
}

/** Throws MalformedBytes. */
function readId(message: Uint8Array): LeaseId {
  let id: LeaseId = NO_LEASE;
  fields.begin(message);
  while (fields.next()) {
    if (fields.tag === REQUEST_ID) {
      id = leaseId(fields.int64());
    } else {
      fields.skip();
    }
  }
  return id;
}
