/**
 * Checks that equal slots mean equal states (invariant 21). It regularly compares the servers with each other and with the model, and also
 * compares the hashes of snapshots, and what the servers would export. It must change nothing.
 */
import type { Hash64 } from "../../../src/base/hash64.ts";
import type { KvStore } from "../../../src/core/kv/kv-store.ts";
import type { Effect, Event } from "../../../src/paxos/terms/effect.ts";
import type { Engine } from "../../engine/engine.ts";
import { seconds } from "../../narrate/words.ts";
import { type Observer, Violation } from "../../observer.ts";
import { compareState } from "./durability.ts";
import { compareExports } from "./exports.ts";
import type { Replay } from "./replay.ts";

/** The parts of a cluster that this checker uses. */
export interface Observed {
  readonly engine: Engine;
  readonly machines: readonly { readonly server: { readonly store: KvStore } | null }[];
  readonly monitor: { fail(error: unknown): void };
}

/** The time between two checks. */
const EVERY_MICROS = 2_000_000;

/** An export reads the whole store, so only every fifth check makes them. */
const EXPORT_EVERY_CHECKS = 5;

type StateSample = { readonly hash: Hash64; readonly server: number; readonly at: number };

/** Remembers the first state hash seen after each slot. */
export class StateChecker implements Observer {
  private readonly replay: Replay;
  private readonly samples = new Map<number, StateSample>();
  private checks = 0;
  /** Times that two servers were found at the same slot. */
  comparisons = 0;

  /** `replay` follows the decided log. */
  constructor(replay: Replay) {
    this.replay = replay;
  }

  /** Checks every two seconds from now on. */
  start(observed: Observed): void {
    observed.engine.after(EVERY_MICROS, () => {
      try {
        this.check(observed);
      } catch (error) {
        observed.monitor.fail(error);
      }
      this.start(observed);
    });
  }

  /** Compares all servers that are between two batches. Before slot 1, one may not have learned the origin yet. */
  check({ engine, machines }: Observed): void {
    const settled = new Map<number, KvStore>();
    for (const [index, { server }] of machines.entries()) {
      const store = server?.store;
      if (store !== undefined && !store.busy && store.appliedSlot > 0) {
        settled.set(index, store);
        this.see(engine.now, index, store.appliedSlot, store.stateHash());
        if (store.appliedSlot === this.replay.slot) {
          compareState(this.replay.model, index, store);
        }
      }
    }
    if (++this.checks % EXPORT_EVERY_CHECKS === 0) {
      compareExports(settled);
    }
  }

  /** Snapshots and the servers' own comparisons name the hash after a slot. */
  stepped(at: number, server: number, event: Event, _effects: readonly Effect[]): void {
    if (event.kind === "checkpoint") {
      this.see(at, server, event.slot, event.stateHash);
    } else if (event.kind === "snapshotTaken" || (event.kind === "snapshotLoaded" && event.ok)) {
      this.see(at, server, event.meta.index, event.meta.stateHash);
    }
  }

  private see(at: number, server: number, slot: number, hash: Hash64): void {
    const before = this.samples.get(slot);
    if (before === undefined) {
      this.samples.set(slot, { hash, server, at });
      return;
    }
    this.comparisons++;
    if (before.hash !== hash) {
      const told = `n${before.server + 1} had ${before.hash} at ${seconds(before.at)} s`;
      throw new Violation("21", `after slot ${slot} n${server + 1} has state ${hash} at ${seconds(at)} s, and ${told}`);
    }
  }
}
