/**
 * One server of three fails while clients write, watch and hold a lock through it. Each guarantee has a witness, which is judged by the
 * content of the store. No verdict may depend on how long something takes.
 */
import assert from "node:assert/strict";
import { type Client, connect, type Outcome, type Store, StoreError } from "../../../../src/client/index.ts";
import type { Servers } from "../../../support/stores.ts";
import { pause, until, within } from "../../../support/wait.ts";
import { eventually, patient, Reader } from "./cast.ts";

/** Three servers that are quick to take one back: Synod's keep their votes, and one of etcd does not depose the leader on its return. */
export const THREE = { size: 3, settings: { remove_after_ms: 0 }, etcdFlags: ["--pre-vote"] };

const WRITERS = 2;
const WRITE_EVERY_MS = 100;
/** This many writes have to succeed before the outage, during it, and after it. */
const WRITES_PER_PHASE = 10;

/** A way for a server to fail and to come back. */
export type Fault = { begin(index: number): unknown; end(index: number): void };

let outages = 0;

/** Fails the leader or a follower, and checks all guarantees while it is away and when it is back. */
export async function surviveOutage(servers: Servers, role: "leader" | "follower", fault: Fault): Promise<void> {
  const victim = ((await servers.leader()) + (role === "leader" ? 0 : 1)) % servers.endpoints.length;
  const rest = servers.endpointsWithout(victim);
  const name = `outage-${++outages}`;
  await using writing = connect([servers.endpoint(victim), ...rest], { timeoutMs: 3000 });
  await using watching = patient([servers.endpoint(victim), ...rest], { silenceMs: 2000 });
  await using holding = patient(servers.endpoint(victim));
  await using bystander = connect(rest, { timeoutMs: 3000 });
  const truth = bystander.namespace(`${name}/`);
  const checkWatches = await witnessWatches(watching.namespace(`${name}/`), truth);
  await using writes = new Writes(writing.namespace(`${name}/through/`));
  // These go on while the watch is between two servers, so it has something to lose.
  await using writesBeside = new Writes(truth.namespace("beside/"));
  await writes.goOn();
  const checkLock = await witnessLock(`${name}-lock`, holding, bystander);
  await fault.begin(victim);
  try {
    await checkLock();
    await writes.goOn();
    await checkWatches();
  } finally {
    fault.end(victim);
  }
  await servers.leader();
  await writes.goOn();
  await Promise.all([writes.check(truth.namespace("through/")), writesBeside.check(truth.namespace("beside/"))]);
  await checkWatches();
}

/** Each key is written once, so the store's keys in the order of their revisions are the changes that a watch has to yield. */
async function witnessWatches(db: Store<string>, truth: Store<string>): Promise<() => Promise<void>> {
  const reader = new Reader(db.watch());
  const live = await db.live();
  let halves = 0;
  live.onChange(() => {
    halves += live.size % 2;
  });
  return async () => {
    const stored = (await until("the keys", () => truth.list().toArray())).sort((a, b) => a.revision - b.revision);
    const newest = stored.at(-1)?.revision ?? assert.fail("nothing was written");
    await reader.sees(`revision ${newest}`, ({ revision }) => revision >= newest);
    assert.deepEqual(
      reader.items.filter(({ revision }) => revision <= newest).map(({ key, revision }) => `${revision} ${key}`),
      stored.map(({ key, revision }) => `${revision} ${key}`),
    );
    await eventually("the live map to have every key", () => live.isCurrent && stored.every(({ key }) => live.has(key)));
    assert.equal(halves, 0, "the live map never shows half a transaction");
  };
}

/** The holder knows only the failing server, so it has to lose the lock to the rival. */
async function witnessLock(name: string, holder: Client, rival: Client): Promise<() => Promise<void>> {
  // The signal is taken once: reading `lock.signal` later would look at the clock, and hide a missing timer.
  const { signal, fence } = await holder.lock(name, { ttlSeconds: 2 });
  const next = rival.lock(name).then((lock) => ({ wasTold: signal.aborted, isFenceHigher: lock.fence > fence }));
  await eventually("the rival to queue", async () => signal.aborted || (await rival.count({ prefix: `${name}/` })) === 2);
  return async () => assert.deepEqual(await within("the rival to hold the lock", next), { wasTold: true, isFenceHigher: true });
}

/** Writers of new pairs of keys, with the answer to each write. */
class Writes {
  private readonly answers = new Map<string, number | Outcome>();
  private readonly writers: Promise<unknown>;
  private succeeded = 0;
  private isStopped = false;

  constructor(db: Store<string>) {
    this.writers = Promise.all(Array.from({ length: WRITERS }, (_, writer) => this.write(db, writer)));
  }

  async goOn(): Promise<void> {
    const wanted = this.succeeded + WRITES_PER_PHASE;
    await eventually("writes to succeed", () => this.succeeded >= wanted);
  }

  /** Stops, and compares each answer with the store. */
  async check(truth: Store<string>): Promise<void> {
    await this[Symbol.asyncDispose]();
    const stored = new Map((await until("the keys", () => truth.list().toArray())).map((entry) => [entry.key, entry]));
    for (const [key, answer] of this.answers) {
      assert.equal(stored.get(key)?.version ?? 1, 1, `${key} was applied more than once`);
      if (answer !== "unknown") {
        assert.equal(stored.get(key)?.revision ?? "not-applied", answer, `the answer to ${key} was not true`);
      }
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.isStopped = true;
    await this.writers;
  }

  private async write(db: Store<string>, writer: number): Promise<void> {
    for (let count = 0; !this.isStopped; count++) {
      const key = `${writer}-${count}`;
      try {
        const { revision } = await db.txn((step) => ({ if: [], do: [step.put(key, ""), step.put(`${key}+`, "")] }));
        this.answers.set(key, revision);
        this.succeeded++;
      } catch (error) {
        assert.ok(error instanceof StoreError && ["connection", "unavailable", "timeout"].includes(error.code), error as Error);
        this.answers.set(key, error.outcome);
      }
      await pause(WRITE_EVERY_MS);
    }
  }
}
