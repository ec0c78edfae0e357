/**
 * The clients of a run: the workload, the writes that show that a healed server serves, and the last reads, which show that nothing was
 * lost. Every operation is told to the observers and kept in the history.
 */
import { nextChance, nextInt, type Prng, splitPrng } from "../../src/base/prng.ts";
import type { Operation } from "../../src/linearizability/operation.ts";
import { ApiClient, type Servers } from "../api/client.ts";
import { MICROS_A_MILLI } from "../engine/engine.ts";
import type { Tally } from "../engine/tally.ts";
import { type Exchange, type Observer, Violation } from "../observer.ts";
import type { Workload } from "../scenario/scenario.ts";
import { Client, type ClientContext } from "./client.ts";
import { History } from "./history.ts";
import type { Key } from "./parts.ts";
import { textBytes } from "./texts.ts";

/** The part of a cluster that clients use. */
export interface World extends Servers {
  readonly tally: Tally;
  readonly monitor: { tell(tell: (observer: Observer) => void): void; fail(error: unknown): void };
  run(endMicros: number, isDone?: () => boolean): Promise<void>;
}

/** The cluster and the workload to run on it. */
export type ClientsOptions = {
  readonly cluster: World;
  readonly workload: Workload;
  readonly prng: Prng;
  /** The clients from before a forced recovery. The new ones use the same keys, with their own names and values. */
  readonly after?: Clients;
  /** Milliseconds that lasting slowness adds to each time limit. */
  readonly slowMs?: number;
  /** Whether the data may fill the memory. Servers then refuse a put before it is proposed, so only a delete shows that they decide. */
  readonly mayFillMemory?: boolean;
};

/** One key in this many is long, up to this many bytes. */
const LONG_KEY_CHANCE = 0.06;
const LONG_KEY_BYTES_MAX = 3000;
/**
 * The timeouts of `writeUntilDone` and of a final read, and the pause before a retry. The write waits long, because early retries would
 * only lengthen a slow cluster's queue.
 */
const INSIST_MS = 30_000;
const READ_MS = 2000;
const AGAIN_MICROS = 20_000;
/** The last reads are over by then. */
const READ_ALL_MS = 60_000;

/** All clients that keep a history. */
export class Clients {
  private readonly cluster: World;
  private readonly context: ClientContext;
  private readonly log: History;
  private readonly slowMs: number;
  private readonly insistedKind: "put" | "delete";
  private nextId: number;
  private readonly clients: readonly Client[];
  /** One client per server, for requests that must go to that server. */
  private readonly visitors: readonly Client[];
  /** One more client, for `write`. */
  private readonly writer: Client;
  /** The answers to the final reads. */
  readonly finalReads: Operation[] = [];

  constructor({ cluster, workload, prng, after, slowMs = 0, mayFillMemory = false }: ClientsOptions) {
    this.insistedKind = after?.insistedKind ?? (mayFillMemory ? "delete" : "put");
    this.slowMs = slowMs;
    this.cluster = cluster;
    this.nextId = after?.nextId ?? 0;
    const { engine, monitor } = cluster;
    this.log = new History(cluster.tally);
    this.context = {
      api: new ApiClient(cluster),
      engine,
      servers: cluster.machines.length,
      // After a forced recovery, servers on old disks follow another log.
      mayReadStale: after === undefined,
      workload,
      keys: after?.context.keys ?? drawKeys(splitPrng(prng), workload.keys),
      asked: (client, server, { key, input }) => monitor.tell((observer) => observer.asked?.(engine.now, client, server, key, input)),
      answered: (operation) => {
        this.log.add(operation);
        monitor.tell((observer) => observer.answered?.(engine.now, operation));
      },
      replied: (exchange) => {
        for (const name of casesOf(exchange)) {
          cluster.tally.add(name);
        }
        monitor.tell((observer) => observer.replied?.(engine.now, exchange));
      },
    };
    this.clients = Array.from({ length: workload.clients }, () => new Client(this.nextId++, this.context, splitPrng(prng)));
    this.visitors = cluster.machines.map(() => new Client(this.nextId++, this.context, splitPrng(prng)));
    this.writer = new Client(this.nextId++, this.context, splitPrng(prng));
  }

  /** The finished operations, in the order in which they ended. */
  get history(): readonly Operation[] {
    return this.log.operations;
  }

  /** The writes under way. A run from which nothing is demanded does not wait for them. */
  get unfinishedWrites(): readonly Operation[] {
    const all = [...this.clients, ...this.visitors, this.writer];
    return all.flatMap((client) => client.unfinished).filter(({ input }) => input.op !== "get");
  }

  /** The keys that are written. */
  get allKeys(): readonly Key[] {
    return this.context.keys;
  }

  /** Their names. */
  get keys(): readonly string[] {
    return this.context.keys.map(({ name }) => name);
  }

  /** Requests that write, and may still be on their way to be decided. */
  get unknownWrites(): number {
    const parts = this.history.filter(({ input, outcome }) => outcome === "unknown" && input.op !== "get");
    return new Set(parts.map(({ client, start }) => `${client} ${start}`)).size;
  }

  start(): void {
    for (const client of this.clients) {
      client.start();
    }
  }

  /** Starts no more operations. Those under way still finish. */
  stop(): void {
    for (const client of this.clients) {
      client.stop();
    }
  }

  /** Writes through `server`, again and again until it says that the write is decided: applied, or refused for want of space. */
  writeUntilDone(server: number, written: () => void): void {
    this.insistAs(this.visitors[server] as Client, server, written);
  }

  /** Like `writeUntilDone`, and may run beside it; one at a time. */
  write(server: number, written: () => void): void {
    this.insistAs(this.writer, server, written);
  }

  /** Writes through `server` and then reads through it, each again and again until it is answered. */
  writeAndRead(server: number, done: () => void): void {
    const visitor = this.visitors[server] as Client;
    this.insistAs(visitor, server, () => this.cluster.engine.after(1, () => this.insistAs(visitor, server, done, "get")));
  }

  private listens(server: number): boolean {
    return (this.cluster.machines[server]?.port ?? null) !== null;
  }

  /** The key for writes that must go through this server. */
  private keyFor(server: number): Key {
    const { keys } = this.context;
    return keys[server % keys.length] as Key;
  }

  private insistAs(visitor: Client, server: number, done: () => void, kind: "put" | "delete" | "get" = this.insistedKind): void {
    const { cluster } = this;
    const key = this.keyFor(server);
    const again = (): void => {
      if (!this.listens(server)) {
        cluster.engine.after(AGAIN_MICROS, again);
        return;
      }
      visitor.once({ server, key, kind, timeoutMs: INSIST_MS + this.slowMs }, (answer) => {
        if (answer.kind === "ok" || (answer.kind === "refused" && answer.final)) {
          done();
        } else {
          cluster.engine.after(AGAIN_MICROS, again);
        }
      });
    };
    again();
  }

  /** Writes through `server` once, and waits for the answer no longer than a little more than `timeoutMs`. The server runs. */
  ask(server: number, timeoutMs: number, written: () => void): void {
    const key = this.keyFor(server);
    (this.visitors[server] as Client).once({ server, key, kind: "put", timeoutMs }, ({ kind }) => {
      if (kind === "ok") {
        written();
      }
    });
  }

  /** Reads every key through each of `servers`. Taking longer than READ_ALL_MS is a violation. */
  async readAll(servers: readonly number[]): Promise<void> {
    const { cluster, clients } = this;
    let left = servers.length;
    for (const server of servers) {
      this.readFrom(server, 0, () => left--);
    }
    const isDone = (): boolean => left === 0 && clients.every((client) => client.idle);
    const boundMs = READ_ALL_MS + this.slowMs;
    await cluster.run(cluster.engine.now + boundMs * MICROS_A_MILLI, isDone);
    if (!isDone()) {
      cluster.monitor.fail(new Violation("liveness", `${left} of ${servers.length} servers do not answer reads within ${boundMs} ms`));
    }
  }

  /** Reads the keys from number `at` on, one after the other, then calls `done`. */
  private readFrom(server: number, at: number, done: () => void): void {
    const { context, visitors, cluster } = this;
    const key = context.keys[at];
    if (key === undefined) {
      done();
      return;
    }
    if (!this.listens(server)) {
      cluster.engine.after(AGAIN_MICROS, () => this.readFrom(server, at, done));
      return;
    }
    const visitor = visitors[server] as Client;
    visitor.once({ server, key, kind: "get", timeoutMs: READ_MS + this.slowMs }, ({ kind }, operation) => {
      if (kind === "ok") {
        this.finalReads.push(operation);
      }
      cluster.engine.after(kind === "ok" ? 1 : AGAIN_MICROS, () => this.readFrom(server, kind === "ok" ? at + 1 : at, done));
    });
  }
}

/** What an answer counts for in the coverage. */
function casesOf({ operation, isStale, result }: Exchange): readonly string[] {
  if (result === "compacted") {
    return ["range compacted"];
  }
  const cases = {
    "serializable read": isStale === true,
    "range of several keys": result.kind === "range" && result.pairs.length > 1,
    "range cut by its limit": result.kind === "range" && result.more,
    "range counted": operation.kind === "range" && operation.countOnly === true,
    "range of the past": operation.kind === "range" && operation.revision !== undefined,
    "previous value": result.kind === "put" && result.previous !== undefined,
    "delete of several keys": result.kind === "deleteRange" && result.deleted > 1,
    "nested transaction": result.kind === "txn" && result.results.some(({ kind }) => kind === "txn"),
    "transaction of several operations": result.kind === "txn" && result.results.length > 1,
  };
  return Object.entries(cases).flatMap(([name, isMet]) => (isMet ? [name] : []));
}

function drawKeys(prng: Prng, count: number): readonly Key[] {
  return Array.from({ length: count }, (_, index) => {
    const name = `k${index}`;
    const length = nextChance(prng, LONG_KEY_CHANCE) ? nextInt(prng, 100, LONG_KEY_BYTES_MAX) : 0;
    return { name, bytes: textBytes(name, length) };
  });
}
