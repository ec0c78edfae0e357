/**
 * Checks the bytes that the stores of a server with tiny memory really hold against the bound of PROTOCOL §5.2, after every step. A state
 * that a snapshot has replaced counts while somebody reads it.
 */
import type { KvStore } from "../../../src/core/kv/kv-store.ts";
import type { Effect, Event } from "../../../src/paxos/terms/effect.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import { type Observer, Violation } from "../../observer.ts";

/** The first chunks of the tables. They are allowed twice, because the last batch may be the one that makes them. */
const TABLE_BYTES = 64 * 1024;
/** The smallest put takes about this many times more memory than bytes of a batch. */
const BATCH_FACTOR = 16;

/** `firstBytes`: what its newest state held when it was loaded. */
type Life = { stores: readonly KvStore[]; memoryBytes: number; firstBytes: number };

export class MemoryChecker implements Observer {
  private readonly cluster: () => Cluster;
  private readonly lives = new Map<number, Life>();
  /** The most that there ever was. Memory is not given back at once, and a server applies what is decided however small it is. */
  private dataBytes = 0;
  private batchBytes = 0;

  constructor(cluster: () => Cluster) {
    this.cluster = cluster;
  }

  started(_at: number, server: number): void {
    this.lives.delete(server);
  }

  stepped(_at: number, index: number, event: Event, effects: readonly Effect[]): void {
    const cluster = this.cluster();
    const server = cluster.server(index);
    if (server === null) {
      return;
    }
    if (event.kind === "memoryFull" && event.isFull) {
      cluster.tally.add("memory full");
    }
    for (const effect of effects) {
      this.batchBytes = Math.max(this.batchBytes, effect.kind === "apply" ? effect.batch.payload.length : 0);
    }
    const { store } = server;
    this.dataBytes = Math.max(this.dataBytes, store.stats().historyBytes + store.footprintBytes);
    const life = this.lifeOf(index, store);
    life.memoryBytes = Math.max(life.memoryBytes, server.memoryBytes);
    const held = life.stores.reduce((sum, { memoryBytes }) => sum + memoryBytes, 0);
    const bound = Math.max(this.boundOf(life.memoryBytes), life.firstBytes) + TABLE_BYTES + BATCH_FACTOR * this.batchBytes;
    if (held > bound) {
      throw new Violation("memory", `the store of n${index + 1} holds ${held} bytes, and its memory allows ${Math.floor(bound)}`);
    }
  }

  private lifeOf(index: number, store: KvStore): Life {
    const life = this.lives.getOrInsertComputed(index, () => ({ stores: [], memoryBytes: 0, firstBytes: 0 }));
    if (!life.stores.includes(store)) {
      life.firstBytes = store.memoryBytes;
    }
    life.stores = [...life.stores.filter((old) => old !== store && old.pins.length > 0), store];
    return life;
  }

  /** So small a server gives a 16th of its memory to data and history, a quarter more to their gaps, and twelve 64ths to spare pages. */
  private boundOf(memoryBytes: number): number {
    const counted = Math.max(memoryBytes / 16, (this.dataBytes * 8) / 7);
    return (counted * 5) / 4 + (memoryBytes * 12) / 64 + TABLE_BYTES;
  }
}
