/**
 * Reverts, deletes and brings back a folder of the real state machine, beside a client that writes between any two calls. Answers are lost,
 * runs die and begin again, and transactions are small. Whatever happens, the other client's last write to each key must stand.
 */
import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { byteString } from "../base/byte-string.ts";
import { nextChance, nextInt, type Prng, seedPrng } from "../base/prng.ts";
import { SEED, sized } from "../base/testing/run-settings.ts";
import { leaseId } from "../core/kv/model.ts";
import { Store } from "../core/kv/store.ts";
import { bytes, run } from "../core/kv/testing/kit.ts";
import { deleteFolder, listFolder } from "./delete-folder.ts";
import { Deletions } from "./deletions.ts";
import { planBringBack, readPast } from "./past-deletions.ts";
import { type Plan, planRevert } from "./plan.ts";
import type { TxnAnswer } from "./port.ts";
import { TestPort } from "./testing/store-port.ts";
import { RevertWriter } from "./writer.ts";

const ROUNDS = sized({ short: 100, full: 1000 });
const KEYS = 40;
const SPAN = { key: bytes("f/"), rangeEnd: bytes("f0") };
const LEASE = leaseId(7n);
const NEVER = new AbortController().signal;
const DEATH = new Error("the run has died");

/** Values by the `byteString` of their keys. Those of leased keys begin with "leased". */
type Values = ReadonlyMap<string, string>;

class World {
  readonly store = Store.empty();
  readonly prng: Prng;
  /** The last write of the other client to each key since `begin`; undefined is a deletion. */
  readonly theirs = new Map<string, string | undefined>();
  /**
   * Keys that it has deleted just before a transaction without answer. No guard sees that deletion, and nobody is left to repeat it.
   * This is the one gap that the docs name.
   */
  readonly doubtful = new Set<string>();
  /** Now and then there are enough keys for several batches. */
  readonly scale: number;
  mayDie = true;
  private isRacing = false;
  private unheard: string[] = [];
  private writes = 0;

  constructor(round: number) {
    this.prng = seedPrng(SEED * 100_000 + round);
    this.scale = round % 20 === 19 ? 12 : 1;
    run(this.store, { kind: "grantLease", lease: LEASE, ttlSeconds: 100 });
    run(this.store, { kind: "put", key: bytes("f0"), value: bytes("outside") });
    this.write(2 * KEYS * this.scale);
  }

  /** Keys end in bytes that are no text. Some values are empty. */
  write(count: number): void {
    for (let left = count; left > 0; left--) {
      const key = Uint8Array.of(...SPAN.key, 0xff - 6 * nextInt(this.prng, 0, KEYS), nextInt(this.prng, 0, this.scale));
      const isLeased = nextChance(this.prng, 0.05);
      const value = isLeased ? `leased ${this.writes++}` : !this.isRacing && nextChance(this.prng, 0.1) ? "" : `${this.writes++}`;
      run(this.store, { kind: "put", key, value: bytes(value), ...(isLeased && { lease: LEASE }) });
      const isDeleted = nextChance(this.prng, 0.3);
      if (isDeleted) {
        run(this.store, { kind: "deleteRange", key });
        this.unheard.push(byteString(key));
      }
      this.theirs.set(byteString(key), isDeleted ? undefined : value);
    }
  }

  /** From now on the other client writes between any two calls. Gives the revision before that. */
  begin(): number {
    this.isRacing = true;
    this.theirs.clear();
    return this.store.revision;
  }

  values(): Values {
    const result = this.store.range(SPAN);
    ok("pairs" in result);
    equal(byteString(this.store.get(bytes("f0"))?.value ?? bytes("")), "outside");
    return new Map(result.pairs.map(({ key, value }) => [byteString(key), byteString(value)]));
  }

  port(operationsMax = nextInt(this.prng, 1, 12)): TestPort {
    const meanwhile = (): void => this.write(this.isRacing && nextChance(this.prng, 0.25) ? 1 : 0);
    this.unheard = [];
    return new TestPort(this.store, { meanwhile, send: (apply) => this.send(apply), operationsMax });
  }

  /** Runs `plan` and its writes until one run lives to the end. Gives the number of deaths. */
  async insist(plan: (port: TestPort) => Promise<readonly [Plan, Deletions]>): Promise<number> {
    for (let deaths = 0; ; deaths++) {
      const port = this.port();
      const [{ steps }, deletions] = await plan(port);
      const told: unknown[] = [];
      try {
        await new RevertWriter(port, { deletions, signal: NEVER, lanes: 3, onOutcome: (step) => told.push(step) }).write(steps);
        deepEqual([told.length, new Set(told).size], [steps.length, steps.length], "each step has one outcome");
        return deaths;
      } catch (error) {
        equal(error, DEATH);
      }
    }
  }

  /** The folder is `wanted`, but for the other client's writes, and for keys with a lease, which are as in `unchanged`. */
  check(wanted: Values, unchanged: Values): void {
    const values = this.values();
    for (const key of new Set([...values.keys(), ...wanted.keys(), ...unchanged.keys(), ...this.theirs.keys()])) {
      const isLeased = [wanted, unchanged].some((state) => state.get(key)?.startsWith("leased"));
      const expected = (this.theirs.has(key) ? this.theirs : isLeased ? unchanged : wanted).get(key);
      const isExcused = expected === undefined && this.doubtful.has(key) && values.get(key) === wanted.get(key);
      ok(values.get(key) === expected || isExcused, `${JSON.stringify(key)} is ${values.get(key)}, and not ${expected}`);
    }
  }

  private send(apply: () => TxnAnswer): TxnAnswer {
    const fate = nextInt(this.prng, 0, 25);
    if (fate > 2 || (fate > 0 && !this.mayDie)) {
      return apply();
    }
    for (const key of this.unheard) {
      this.doubtful.add(key);
    }
    if (fate < 2) {
      apply();
    }
    if (fate > 0) {
      throw DEATH;
    }
    this.write(1);
    return apply();
  }
}

/** Runs `body` for each seed, and gives the sum of its results. */
async function sumOverSeeds(body: (world: World) => Promise<number>): Promise<number> {
  let sum = 0;
  for (let round = 0; round < ROUNDS; round++) {
    sum += await body(new World(round)).catch((cause: unknown) => Promise.reject(new Error(`in round ${round}`, { cause })));
  }
  return sum;
}

test("a revert restores a revision, and keeps every write after its first run began", async () => {
  const deaths = await sumOverSeeds(async (world) => {
    const [revision, wanted] = [world.store.revision, world.values()];
    world.write(KEYS * world.scale);
    const spoiled = world.values();
    const revisionLast = world.begin();
    const died = await world.insist(async (port) => {
      const deletions = new Deletions(port, SPAN, { revisionLast, revisionNow: world.store.revision });
      return [await planRevert(port, port.range(SPAN, { revision }), { span: SPAN, deletions }), deletions];
    });
    world.check(wanted, spoiled);
    return died;
  });
  ok(deaths > ROUNDS / 4, `only ${deaths} runs died`);
});

test("each run finds the folder's deletion in the history, and restores only what nobody has written since", async () => {
  const deaths = await sumOverSeeds(async (world) => {
    run(world.store, { kind: "deleteRange", key: SPAN.key, rangeEnd: Uint8Array.of(...SPAN.key, 0x80) });
    world.write(KEYS / 4);
    run(world.store, { kind: "compact", revision: nextInt(world.prng, 1, world.store.revision) });
    const wanted = world.values();
    run(world.store, { kind: "deleteRange", ...SPAN });
    world.begin();
    const died = await world.insist(async (port) => {
      const revisions = { revisionLast: world.store.revision, revisionNow: world.store.revision };
      const deletions = new Deletions(port, SPAN, revisions);
      const past = await readPast(port, SPAN, revisions);
      ok(past.deletions[0] !== undefined);
      return [await planBringBack(port, past, past.deletions[0]), deletions];
    });
    world.check(wanted, new Map());
    return died;
  });
  ok(deaths > ROUNDS / 4, `only ${deaths} runs died`);
});

test("a folder is deleted in one revision or not at all, and never with a key that was written after its listing", async () => {
  const kept = await sumOverSeeds(async (world) => {
    world.mayDie = false;
    const port = world.port();
    const before = world.values();
    const listing = await listFolder(port, SPAN, NEVER);
    const revision = world.begin();
    world.write(nextInt(world.prng, 0, 6));
    const outcome = await deleteFolder(port, listing, NEVER);
    const left = [...world.values()];
    const untouched = outcome.kind === "busy" ? [...before].filter(([key]) => !world.theirs.has(key)) : [];
    deepEqual(new Map(left), new Map([...untouched, ...[...world.theirs].filter(([, value]) => value !== undefined)]));
    const past = await readPast(port, SPAN, { revisionLast: world.store.revision, revisionNow: world.store.revision });
    const own = past.deletions.filter((one) => one.kind === "at-once" && one.pairs.length > 1 && one.revision > revision);
    equal(own.length, outcome.kind === "busy" ? 0 : 1);
    return outcome.kind === "deleted" && outcome.kept > 0 ? 1 : 0;
  });
  ok(kept > ROUNDS / 4, `only ${kept} deletions met a later write`);
});

test("a plan with its values outlives a compaction", async () => {
  const world = new World(0);
  const [revision, wanted] = [world.store.revision, world.values()];
  run(world.store, { kind: "deleteRange", ...SPAN });
  const port = new TestPort(world.store, { meanwhile: () => {}, send: (apply) => apply(), operationsMax: 4 });
  const deletions = new Deletions(port, SPAN, { revisionLast: revision + 1, revisionNow: revision + 1 });
  const { steps } = await planRevert(port, port.range(SPAN, { revision }), { span: SPAN, deletions });
  const onOutcome = (): void => void run(world.store, { kind: "compact", revision: world.store.revision - 1 });
  await new RevertWriter(port, { deletions, signal: NEVER, onOutcome }).write(steps);
  deepEqual(world.values(), new Map([...wanted].filter(([, value]) => !value.startsWith("leased"))));
});
