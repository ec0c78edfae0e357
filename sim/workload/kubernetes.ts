/**
 * Uses the store as Kubernetes' API servers do: updates guarded by `mod_revision`, a cache that lists in pages at one revision and watches
 * from there, and a compactor. Every answer is checked against the log, and so is the cache at each revision that it claims to have.
 */

import { KV, Watch, type WatchResponse } from "../../src/api/gen/etcd/rpc_pb.ts";
import { concatBytes } from "../../src/base/bytes.ts";
import { nextChance, nextInt, type Prng } from "../../src/base/prng.ts";
import { utf8Encode } from "../../src/base/utf8.ts";
import { type Operation, type OperationResult, type Pair, prefixEnd } from "../../src/core/kv/model.ts";
import type { Metadata } from "../../src/grpc/terms/metadata.ts";
import { ApiClient, type Options, revisionOf } from "../api/client.ts";
import { isEqual, show } from "../checkers/store/answers.ts";
import { demandExact, demandProgress, type WatchPosition } from "../checkers/store/watches.ts";
import type { WitnessChecker } from "../checkers/store/witness.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { nameOf } from "../model/versions.ts";
import { Violation } from "../observer.ts";
import { attempt } from "./attempt.ts";
import { textBytes } from "./texts.ts";
import { eventOf } from "./watch-client.ts";

const PREFIX = "/registry/pods/";
const PODS = { key: utf8Encode(PREFIX), rangeEnd: prefixEnd(utf8Encode(PREFIX)) };
const POD_COUNT = 8;
const COMPACT_KEY = utf8Encode("/compact_rev_key");
/** The compactor's pause, in pauses of the writer. */
const COMPACT_PAUSES = 8;
/** A server that has not caught up sends such a client on. */
const GO_CLIENT: Metadata = [
  ["user-agent", "grpc-go"],
  ["client-api-version", "3.5"],
];
const OPTIONS: Options = { deadlineMs: 1000, metadata: GO_CLIENT };
/** Its number in reports. */
const CLIENT = 800;
const WATCHER = {
  who: "Kubernetes' cache",
  wants: (key: string) => key.startsWith(PREFIX),
  kinds: ["put", "delete"],
  withPrevious: true,
} as const;

export type KubernetesOptions = { readonly cluster: Cluster; readonly witness: WitnessChecker; readonly pauseMs: number };

export class Kubernetes {
  private readonly options: KubernetesOptions;
  private readonly prng: Prng;
  private readonly api: ApiClient;
  private cache = new Map<string, Pair>();
  /** Null while the cache needs a list. */
  private position: WatchPosition | null = null;
  /** The version of COMPACT_KEY and the store's revision at the compactor's last round. */
  private lastRound = { version: 0, revision: 0 };
  private values = 0;
  private isStopped = false;

  constructor(options: KubernetesOptions, prng: Prng) {
    this.options = options;
    this.prng = prng;
    this.api = new ApiClient(options.cluster).fromPort(6443);
  }

  start(): void {
    this.repeat(1, () => this.update());
    this.repeat(1, () => (this.position === null ? this.list() : this.watch(this.position)));
    this.repeat(COMPACT_PAUSES, () => this.compact());
  }

  stop(): void {
    this.isStopped = true;
  }

  /** Creates, updates or deletes a pod as the cache has it. After a conflict it tries once more, with what the answer shows. */
  private async update(): Promise<void> {
    const { prng } = this;
    const key = utf8Encode(PREFIX + nextInt(prng, 0, POD_COUNT));
    let known = this.cache.get(nameOf(key));
    for (let tries = 0; tries < 2 && !this.isStopped; tries++) {
      const value = textBytes(`pod ${++this.values}`, 40);
      const result = await this.ask({
        kind: "txn",
        compares: [{ key, target: "mod", result: "equal", operand: BigInt(known?.modRevision ?? 0) }],
        success: [known !== undefined && nextChance(prng, 0.2) ? { kind: "deleteRange", key } : { kind: "put", key, value }],
        failure: [{ kind: "range", key }],
      });
      if (result?.kind !== "txn") {
        return;
      }
      this.note(result.succeeded ? "write" : "conflict");
      if (result.succeeded) {
        return;
      }
      known = pairRead(result.results);
    }
  }

  /** Each page may come from another server, at the revision of the first. */
  private async list(): Promise<void> {
    const limit = nextInt(this.prng, 2, POD_COUNT);
    let page = await this.ask({ kind: "range", ...PODS, limit });
    const revision = page?.revision ?? 0;
    const pairs: Pair[] = [];
    while (page?.kind === "range" && (await this.pause(1))) {
      pairs.push(...page.pairs);
      if (!page.more) {
        this.cache = new Map(pairs.map((pair) => [nameOf(pair.key), pair]));
        this.reach(revision, 0);
        this.note(pairs.length > limit ? "list in pages" : "list");
        return;
      }
      const key = concatBytes([pairs.at(-1)?.key ?? PODS.key, Uint8Array.of(0)]);
      page = await this.ask({ kind: "range", ...PODS, key, limit, revision });
    }
  }

  /** The server may be behind the list. Afterwards the cache resumes elsewhere, or lists again. */
  private async watch({ next }: WatchPosition): Promise<void> {
    const stream = this.api.open(this.anyServer(), Watch.method.watch, {
      metadata: [...GO_CLIENT, ["hasleader", "true"]],
      onMessage: (response) => this.onResponse(response),
      onEnd: () => {},
    });
    const value = { ...PODS, startRevision: BigInt(next), prevKv: true, progressNotify: true };
    stream.send({ requestUnion: { case: "createRequest", value } });
    do {
      stream.send({ requestUnion: { case: "progressRequest", value: {} } });
    } while ((await this.pause(1)) && stream.isOpen && this.position !== null && nextChance(this.prng, 0.9));
    stream.cancel();
    this.position = nextChance(this.prng, 0.5) ? null : this.position;
  }

  private onResponse(response: WatchResponse): void {
    const { position, cache } = this;
    const { replay } = this.options.witness;
    const revision = revisionOf(response);
    if (position === null || response.canceled) {
      this.position = null;
    } else if (response.events.length > 0) {
      const events = response.events.map(eventOf);
      demandExact(replay, position, events, revision);
      for (const event of events) {
        event.kind === "put" ? cache.set(nameOf(event.pair.key), event.pair) : cache.delete(nameOf(event.key));
      }
      this.reach(revision, position.noticed);
      this.note("event");
    } else if (!response.created) {
      demandProgress(replay, position, revision);
      this.reach(revision, revision);
      this.note("progress");
    }
  }

  /** An API server would now serve consistent reads of `revision` from the cache. */
  private reach(revision: number, noticed: number): void {
    const held = [...this.cache.keys()].sort().map((name) => this.cache.get(name));
    const due = this.options.witness.replay.model.versions.at(revision, PODS);
    if (!isEqual(held, due)) {
      throw new Violation("48", `${WATCHER.who} has ${show(held)} at revision ${revision}; the log says ${show(due)}`);
    }
    this.position = { ...WATCHER, next: revision + 1, noticed };
  }

  /** The winner of a round compacts to the revision of the round before. */
  private async compact(): Promise<void> {
    const { version, revision } = this.lastRound;
    const result = await this.ask({
      kind: "txn",
      compares: [{ key: COMPACT_KEY, target: "version", result: "equal", operand: BigInt(version) }],
      success: [{ kind: "put", key: COMPACT_KEY, value: utf8Encode(String(revision)) }],
      failure: [{ kind: "range", key: COMPACT_KEY }],
    });
    if (result?.kind !== "txn") {
      return;
    }
    this.lastRound = { version: pairRead(result.results)?.version ?? version + 1, revision: result.revision };
    const request = { revision: BigInt(revision), physical: nextChance(this.prng, 0.3) };
    if (result.succeeded && revision > 0 && (await this.api.call(this.anyServer(), KV.method.compact, request, OPTIONS)).ok) {
      const { compacted } = this.options.witness.replay.model.versions;
      if (compacted < revision - 1) {
        throw new Violation("25", `a compaction to revision ${revision} is acknowledged; the log is compacted up to ${compacted}`);
      }
      this.note("compaction");
    }
  }

  /** Undefined if the call fails. */
  private async ask(operation: Operation): Promise<OperationResult | undefined> {
    const { cluster, witness } = this.options;
    const asked = { operation, client: CLIENT, server: this.anyServer(), start: cluster.engine.now };
    const answer = await attempt(this.api, asked, { server: asked.server, options: OPTIONS, number: null });
    if (answer.kind === "ok") {
      witness.replied(cluster.engine.now, { ...asked, result: answer.result });
      return answer.result;
    }
    if (answer.kind === "compacted") {
      witness.replied(cluster.engine.now, { ...asked, result: "compacted" });
      this.note("list too old");
    } else if (answer.kind === "unknown" && answer.odd !== undefined) {
      throw new Violation("25", `Kubernetes asks n${asked.server + 1} for ${show(operation)}, and is told: "${answer.odd}"`);
    }
    return undefined;
  }

  private repeat(pauses: number, step: () => Promise<void>): void {
    this.api.spawn(async () => {
      while (await this.pause(pauses)) {
        await step();
      }
    });
  }

  /** Returns whether the client goes on. */
  private async pause(pauses: number): Promise<boolean> {
    await this.api.sleep(nextInt(this.prng, 0, 2 * pauses * this.options.pauseMs + 1));
    return !this.isStopped;
  }

  private anyServer(): number {
    return nextInt(this.prng, 0, this.options.cluster.machines.length);
  }

  private note(what: string): void {
    this.options.cluster.tally.add(`kubernetes: ${what}`);
  }
}

/** What a transaction read because its compare failed. */
function pairRead([result]: readonly OperationResult[]): Pair | undefined {
  return result?.kind === "range" ? result.pairs[0] : undefined;
}
