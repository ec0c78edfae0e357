/**
 * Tests that simulated clients handle each kind of failure correctly. The fake servers share one real store behind the real gate and handlers,
 * and a plan says how each request ends.
 */

import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { kvService } from "../../src/api/etcd/kv/kv-service.ts";
import { Gate } from "../../src/api/rpc/gate.ts";
import { ANONYMOUS } from "../../src/api/rpc/terms/identity.ts";
import { sessionService } from "../../src/api/synod/session-service.ts";
import { seedPrng } from "../../src/base/prng.ts";
import { SLOW } from "../../src/base/testing/run-settings.ts";
import { kvError } from "../../src/core/kv/error.ts";
import { NO_SESSION } from "../../src/core/kv/model.ts";
import { BatchBuilder } from "../../src/core/kv/operations/batch.ts";
import { type Command, encodeCommand } from "../../src/core/kv/operations/command.ts";
import { Store } from "../../src/core/kv/store.ts";
import type { ReadWaiter } from "../../src/core/server/requests/reads.ts";
import type { WriteNumber, WriteWaiter } from "../../src/core/server/requests/write.ts";
import { buffersWithin } from "../../src/core/server/terms/memory.ts";
import { StoreError } from "../../src/core/server/terms/store-error.ts";
import type { Input, Operation } from "../../src/linearizability/operation.ts";
import { clusterId, replicaId } from "../../src/paxos/terms/ids.ts";
import { ClientPort } from "../api/port.ts";
import { MachineClock } from "../cluster/machine-clock.ts";
import { Engine } from "../engine/engine.ts";
import { Host } from "../engine/host.ts";
import { Tally } from "../engine/tally.ts";
import type { Observer } from "../observer.ts";
import type { Workload } from "../scenario/scenario.ts";
import { drain } from "../testing/drain.ts";
import { Clients, type World } from "./clients.ts";

/** How a request ends: done; refused unsent; nobody knows, applied or not; no answer at all. */
type Fate = "stale" | "done" | "not-applied" | "lost" | "applied-unknown" | "silent";
type Asked = { readonly at: number; readonly client: number; readonly server: number; readonly key: string; readonly input: Input };

const SECOND = 1_000_000;
const WORKLOAD: Workload = {
  clients: 2,
  pauseMs: 20,
  keys: 3,
  valueBytes: 40,
  timeoutMs: 500,
  retries: 2,
  weights: { get: 2, put: 3, delete: 1, cas: 2 },
  loyalty: 0.5,
  abandon: 0,
  holders: 0,
  sessions: false,
};

class Fake implements World {
  readonly engine = new Engine(drain);
  readonly tally = new Tally();
  readonly asked: Asked[] = [];
  readonly answered: Operation[] = [];
  readonly failures: unknown[] = [];
  /** The numbers of writes under sessions of clients, as they were asked. */
  readonly numbers: WriteNumber[] = [];
  readonly down = new Set<number>();
  /** The fate of each request, by its number and server. */
  fate: (number: number, server: number) => Fate = () => "done";
  readonly monitor = {
    tell: (tell: (observer: Observer) => void) =>
      tell({
        asked: (at, client, server, key, input) => this.asked.push({ at, client, server, key, input }),
        answered: (_, operation) => this.answered.push(operation),
      }),
    fail: (error: unknown) => this.failures.push(error),
  };
  private readonly store = Store.empty();
  private requests = 0;

  private readonly ports = [0, 1, 2].map((index) => this.portOf(index));

  get machines(): World["machines"] {
    return this.ports.map((port, index) => ({ port: this.down.has(index) ? null : port }));
  }

  run(end: number, isDone?: () => boolean): Promise<void> {
    return this.engine.run(end, isDone);
  }

  private portOf(index: number): ClientPort {
    const write = (command: Uint8Array, waiter: WriteWaiter, number?: WriteNumber): void => {
      if (number !== undefined) {
        this.numbers.push(number);
      }
      const fate = this.fate(this.requests++, index);
      const delay = Math.min(waiter.deadline - this.engine.now, fate === "done" ? 2000 : SECOND);
      this.engine.after(delay, () => {
        if (fate === "not-applied") {
          waiter.fail(new StoreError("unavailable", "not-applied", "never sent"));
        } else if (fate === "lost") {
          waiter.fail(new StoreError("unavailable", "unknown", "lost"));
        } else if (fate === "stale") {
          waiter.done({ kind: "error", revision: this.store.revision, error: kvError("stale-sequence") });
        } else if (fate !== "silent") {
          this.apply(command, waiter, fate, number);
        }
      });
    };
    const { engine, store, monitor } = this;
    const host = new Host(engine, { index, life: 1 }, () => {});
    const clock = new MachineClock(engine, { mono: 0, wall: 0 }).portOf(host);
    const server = {
      store,
      clock,
      identity: { clusterId: clusterId(1n), lineage: { number: 0, random: 0n }, replica: replicaId(1) },
      term: 1,
      nowMicros: () => engine.now,
      ...{ coordinator: null, rights: { onRightsChanged: () => () => {} } },
      knowledge: { has: () => true, await: () => {}, isCutOff: false, outage: undefined },
      submit: (command: Command, waiter: WriteWaiter, number?: WriteNumber) => write(encodeCommand(command), waiter, number),
      readStale: (waiter: ReadWaiter) => void waiter.answer(),
      read: (waiter: ReadWaiter) => {
        const fate = this.fate(this.requests++, index);
        this.engine.after(fate === "done" ? 1000 : 300_000, () =>
          fate === "done" ? waiter.answer() : waiter.fail(new StoreError("unavailable", "not-applied", "late")),
        );
      },
    };
    const config = { maxRequestBytes: 1 << 20, requestTimeoutMs: 5000, adminFrom: "loopback" } as const;
    const random = { bytes: (count: number) => new Uint8Array(count).fill(1) };
    const logins = { identify: () => ANONYMOUS, lapseOf: () => undefined, hold: () => () => {} };
    const gate = new Gate(
      { server, logins, audit: { isOn: false, wantsWrites: false, record: () => {} } },
      { ...config, openBudget: (used) => buffersWithin(2 ** 40).open("client_calls", used) },
    );
    const services = gate.handlersOf([...kvService({ server, config }), ...sessionService(server, random)]);
    return new ClientPort({ engine, host, clock, services, fail: monitor.fail });
  }

  private apply(command: Uint8Array, waiter: WriteWaiter, fate: Fate, number?: WriteNumber): void {
    const builder = new BatchBuilder();
    const { session, seq, firstUnacked } = number ?? { session: NO_SESSION, seq: 0, firstUnacked: 0 };
    builder.add(session, seq, firstUnacked, command);
    this.store.applyBatch(this.store.appliedSlot + 1, builder.finish(), {
      onReply: (_session, _seq, reply) =>
        fate === "done" ? waiter.done(reply) : waiter.fail(new StoreError("unavailable", "unknown", "nobody knows")),
    });
  }
}

function clientsOf(world: Fake, workload: Partial<Workload> = {}): Clients {
  return new Clients({ cluster: world, workload: { ...WORKLOAD, ...workload }, prng: seedPrng(7) });
}

async function runFor(world: Fake, clients: Clients, seconds: number): Promise<readonly Operation[]> {
  clients.start();
  await world.run(world.engine.now + seconds * SECOND);
  clients.stop();
  await world.run(world.engine.now + 10 * SECOND);
  return clients.history;
}

const writtenBy = (input: Input): string | null => (input.op === "put" || input.op === "cas" ? input.value : null);

/** Every value is asked to be written by one operation only, and each client does one thing at a time. */
function checkManners(world: Fake): void {
  const values = world.answered.map(({ input }) => writtenBy(input)).filter((value) => value !== null);
  equal(new Set(values).size, values.length, "a value belongs to one operation");
  const last = new Map<number, Pick<Operation, "start" | "end">>();
  for (const { client, start, end } of world.answered) {
    const before = last.get(client) ?? { start: 0, end: 0 };
    ok(start === before.start || start >= (before.end ?? before.start), "one request after the other");
    last.set(client, { start, end });
  }
}

test("without trouble everything is answered, swaps succeed and fail, and reads say what was written", SLOW, async () => {
  const world = new Fake();
  const history = await runFor(world, clientsOf(world), 20);
  checkManners(world);
  ok(history.length > 400, `${history.length} operations`);
  ok(history.every(({ outcome, output, end }) => outcome === "ok" && output?.revision !== null && end !== null));
  for (const what of ["get", "put", "delete", "cas"] as const) {
    ok(world.tally.of(`${what} ok`) > 20, what);
  }
  const swaps = history.flatMap(({ output }) => (output?.swapped === undefined ? [] : [output.swapped]));
  ok(swaps.includes(true) && swaps.includes(false));
  const written = new Set(history.map(({ input }) => writtenBy(input)));
  ok(history.every(({ input, output }) => input.op !== "get" || output?.value === null || written.has(output?.value ?? "")));
  deepEqual(world.answered, history);
});

test("after a forced recovery, the write that must succeed is a delete only where memory may be full", async () => {
  for (const mayFillMemory of [false, true]) {
    const world = new Fake();
    const options = { cluster: world, workload: WORKLOAD, prng: seedPrng(7) };
    new Clients({ ...options, after: new Clients({ ...options, mayFillMemory }) }).writeUntilDone(0, () => {});
    await world.run(SECOND);
    equal(world.answered[0]?.input.op, mayFillMemory ? "delete" : "put");
  }
});

test("an operation that was certainly not applied is repeated through another server", async () => {
  const world = new Fake();
  world.fate = (_, server) => (server === 0 ? "not-applied" : "done");
  const history = await runFor(world, clientsOf(world), 20);
  checkManners(world);
  ok(history.filter(({ outcome }) => outcome === "ok").length > 0.9 * history.length);
  const again = world.asked.filter(
    ({ client, server, input }, at) =>
      writtenBy(input) !== null &&
      world.asked
        .slice(0, at)
        .some((other) => other.client === client && other.server !== server && writtenBy(other.input) === writtenBy(input)),
  );
  ok(again.length > 10, `${again.length} tries again`);
});

test("a write of unknown outcome is never asked again, only another with its own value", async () => {
  for (const fate of ["lost", "applied-unknown", "silent"] as const) {
    const world = new Fake();
    world.fate = (number) => (number % 3 === 0 ? fate : "done");
    const history = await runFor(world, clientsOf(world), 20);
    checkManners(world);
    const asked = world.asked.map(({ input }) => writtenBy(input)).filter((value) => value !== null);
    equal(new Set(asked).size, asked.length, "no value is asked twice");
    const unknown = history.filter(({ outcome }) => outcome === "unknown");
    ok(unknown.length > 10, `${unknown.length} unknown`);
    ok(unknown.every(({ end, output }) => end === null && output === null));
  }
});

test("with sessions a write of unknown outcome is asked again under its number, as the same operation", async () => {
  for (const fate of ["lost", "applied-unknown", "silent"] as const) {
    const world = new Fake();
    world.fate = (number) => (number % 3 === 0 ? fate : "done");
    const history = await runFor(world, clientsOf(world, { sessions: true }), 20);
    checkManners(world);
    deepEqual(world.failures, []);
    const asked = world.asked.map(({ input }) => writtenBy(input)).filter((value) => value !== null);
    ok(asked.length - new Set(asked).size > 10, "values are asked again");
    const tries = new Map<string, number>();
    for (const { session, seq, firstUnacked } of world.numbers) {
      equal(firstUnacked, seq, "one write at a time");
      tries.set(`${session}.${seq}`, (tries.get(`${session}.${seq}`) ?? 0) + 1);
    }
    ok(
      [...tries.values()].some((count) => count > 1),
      "numbers are asked again",
    );
    const writes = history.filter(({ input }) => input.op !== "get");
    ok(writes.filter(({ outcome }) => outcome === "unknown").length < 0.1 * writes.length, "little is left in doubt");
  }
});

test("an answer about sessions is a violation: they are the server's own", async () => {
  const world = new Fake();
  world.fate = (number) => (number === 20 ? "stale" : "done");
  await runFor(world, clientsOf(world, { weights: { get: 0, put: 1, delete: 1, cas: 1 } }), 20);
  equal(world.failures.length, 1);
  ok(String(world.failures[0]).includes("STALE_SEQ"), String(world.failures[0]));
});

test("servers that are down fail requests at once, and for good when there is no other", async () => {
  const world = new Fake();
  world.down.add(0).add(1).add(2);
  const history = await runFor(world, clientsOf(world), 5);
  ok(history.length > 50);
  ok(history.every(({ outcome, end }) => outcome === "fail" && end !== null));
});

test("abandoned requests are over before their answer, which is not heard", async () => {
  const world = new Fake();
  world.fate = () => "silent";
  const history = await runFor(world, clientsOf(world, { abandon: 1, weights: { get: 0, put: 1, delete: 0, cas: 0 }, retries: 0 }), 20);
  ok(history.length > 30 && history.every(({ outcome }) => outcome === "unknown"));
});

test("insist writes until it is decided, and the last reads ask every server for every key", async () => {
  const world = new Fake();
  const clients = clientsOf(world);
  world.fate = (number) => (number < 3 ? "lost" : "done");
  const written: number[] = [];
  world.down.add(1);
  for (const server of [0, 1, 2]) {
    clients.writeUntilDone(server, () => written.push(server));
  }
  world.engine.after(5 * SECOND, () => world.down.delete(1));
  await world.run(20 * SECOND);
  deepEqual([...written].sort(), [0, 1, 2]);
  await clients.readAll([0, 2]);
  deepEqual(world.failures, []);
  const read = clients.finalReads.map(({ server, key }) => `${server} ${key}`).sort();
  deepEqual(read, ["0 k0", "0 k1", "0 k2", "2 k0", "2 k1", "2 k2"]);
  checkManners(world);
});

test("last reads that nobody answers are a violation", async () => {
  const world = new Fake();
  world.down.add(1);
  await clientsOf(world).readAll([0, 1]);
  equal(world.failures.length, 1);
  ok(String(world.failures[0]).includes("1 of 2 servers do not answer reads"));
});
