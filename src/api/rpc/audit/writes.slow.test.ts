/**
 * The audit logs of three simulated servers against the events of a watch. Writes are random; some reuse a number, with the same command or
 * another, at any server; deadlines are short, and messages late or lost. A failure names its seed.
 */

import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { TestCluster } from "../../../../sim/testing/test-cluster.ts";
import { EMPTY_BYTES } from "../../../base/bytes.ts";
import { nextInt, seedPrng } from "../../../base/prng.ts";
import { sized } from "../../../base/testing/run-settings.ts";
import { utf8Decode, utf8Encode } from "../../../base/utf8.ts";
import { kvError } from "../../../core/kv/error.ts";
import { FIRST_KEY, leaseId, OPEN_END, type Operation, type SessionId } from "../../../core/kv/model.ts";
import type { Command } from "../../../core/kv/operations/command.ts";
import type { Reply } from "../../../core/kv/operations/reply.ts";
import type { WriteNumber } from "../../../core/server/requests/write.ts";
import { SILENT_LOGGER } from "../../../core/server/terms/logger.ts";
import { NodeClock } from "../../../main/adapters/node-clock.ts";
import { Audit } from "./audit.ts";
import { auditExpiries, audited, LEASE_KEYS_MAX } from "./writes.ts";

const SEEDS = sized({ short: 2, full: 4 });
const CALLS = 250;
const SERVERS = [0, 1, 2];

type Line = {
  readonly server: string;
  readonly call: string;
  readonly result: string;
  readonly op?: string;
  readonly key?: string;
  readonly range_end?: string;
  readonly deleted?: number;
  readonly revision?: number;
  readonly repeat?: true;
};
type Event = { readonly op: string; readonly key: string; readonly revision: number; readonly value: string | undefined };

class World {
  readonly events: Event[] = [];
  /** The value that each call puts. */
  readonly values = new Map<string, string>();
  readonly cluster: TestCluster;
  private text = "";
  private readonly audits: readonly Audit[];

  constructor(cluster: TestCluster) {
    this.cluster = cluster;
    const append = async (lines: string): Promise<void> => {
      this.text += lines;
    };
    this.audits = SERVERS.map((i) => new Audit({ append, server: `${i}`, wantsWrites: true, log: SILENT_LOGGER, clock: new NodeClock() }));
    this.audits.forEach((audit, i) => void auditExpiries(cluster.server(i), audit, 0));
    const all = { key: FIRST_KEY, rangeEnd: OPEN_END, puts: true, deletes: true, withPrevious: false };
    cluster.server(0).watches.watch(all, 2, {
      onEvents: (events) => {
        for (const event of events.copies()) {
          const { key, modRevision: revision } = event.kind === "put" ? event.pair : event;
          const value = event.kind === "put" ? utf8Decode(event.pair.value) : undefined;
          this.events.push({ op: event.kind, key: utf8Decode(key) ?? "", revision, value });
        }
        return true;
      },
      onCompacted: () => ok(false, "nothing is compacted"),
      onEnd: () => ok(false, "the watch goes on"),
    });
  }

  /** Returns the box for the reply. */
  call(at: number, { command, value }: Drawn, timeoutMs: number, number?: WriteNumber): { reply?: Reply } {
    const call = `call ${this.values.size}`;
    this.values.set(call, value);
    const box: { reply?: Reply } = {};
    const server = this.cluster.server(at);
    const who = {
      lack: () => undefined,
      record: (result: string, about = {}) => this.audits[at]?.record({ who: { name: "ada", proof: "token" }, call, ...about, result }),
    };
    const waiter = {
      deadline: server.nowMicros() + timeoutMs * 1000,
      done: (reply: Reply) => Object.assign(box, { reply }),
      fail: () => {},
    };
    server.submit(command, audited(who, command, waiter, { wantsWrites: true, number }), number);
    return box;
  }

  async write(command: Command): Promise<Reply | undefined> {
    const box = this.call(1, { command, value: "" }, 5000);
    await this.cluster.until(() => box.reply !== undefined);
    return box.reply;
  }

  async lines(): Promise<readonly Line[]> {
    await Promise.all(this.audits.map((audit) => audit.flushed()));
    return this.text
      .split("\n")
      .slice(0, -1)
      .map((line) => JSON.parse(line) as Line);
  }
}

type Drawn = { readonly command: Command; readonly value: string };
type Draw = (below: number) => number;

function drawCommand(draw: Draw, value: string): Command {
  const lease = leaseId(BigInt(1 + draw(2)));
  // The operations of one branch take different groups of keys, because a transaction may write a key only once.
  const operation = (group: string): Operation & Command => {
    const key = utf8Encode(`${group}${draw(4)}`);
    const put = { kind: "put", key, value: utf8Encode(value) } as const;
    const range = { kind: "deleteRange", key, rangeEnd: utf8Encode(`${group}9`) } as const;
    return [{ kind: "deleteRange", key } as const, range, { ...put, lease }][draw(7)] ?? put;
  };
  const txn = (success: readonly Operation[], failure: readonly Operation[]) =>
    ({
      kind: "txn",
      compares: [{ key: utf8Encode(`a${draw(4)}`), target: "version", result: "equal", operand: 0n }],
      success,
      failure,
    }) as const;
  const others: readonly Command[] = [
    { kind: "grantLease", lease, ttlSeconds: 2 },
    { kind: "grantLease", lease, ttlSeconds: 2 },
    { kind: "revokeLease", lease },
    txn([operation("a"), operation("b")], [operation("c")]),
    txn([operation("b")], [operation("a"), txn([operation("b")], [operation("c")])]),
  ];
  return others[draw(10)] ?? operation("abc".charAt(draw(3)));
}

async function play(seed: number): Promise<World> {
  const prng = seedPrng(seed);
  const draw: Draw = (below) => nextInt(prng, 0, below);
  const world = new World(await TestCluster.started(SERVERS.length));
  const { cluster } = world;
  const registered = await world.write({ kind: "registerSession", nonce: 0n, secret: EMPTY_BYTES });
  const session = (registered as { readonly session: SessionId }).session;
  const numbered: Drawn[] = [];
  cluster.delay = () => (draw(4) === 0 ? draw(150) : 0);
  cluster.lose = () => draw(40) === 0;
  for (let i = 0; i < CALLS; i++) {
    const fresh = { command: drawCommand(draw, `v${i}`), value: `v${i}` };
    const seq = draw(2) === 0 ? numbered.push(fresh) : Math.max(1, numbered.length - draw(3));
    const isNumbered = numbered.length > 0 && (numbered.at(-1) === fresh || draw(2) === 0);
    const drawn = isNumbered && draw(2) === 0 ? (numbered[seq - 1] ?? fresh) : fresh;
    const number = isNumbered ? { session, seq, firstUnacked: 0 } : undefined;
    world.call(draw(SERVERS.length), drawn, draw(2) === 0 ? 1 + draw(60) : 5000, number);
    await cluster.run(draw(3) === 0 ? 0 : draw(30));
  }
  cluster.delay = () => 0;
  cluster.lose = () => false;
  const lease = leaseId(3n);
  await world.write({ kind: "grantLease", lease, ttlSeconds: 2 });
  await world.write({ kind: "put", key: utf8Encode("left to expire"), value: EMPTY_BYTES, lease });
  await cluster.run(6000);
  return world;
}

function covers({ op, key = "", range_end: end, revision, deleted }: Line, event: Event): boolean {
  const isInside = end === undefined ? event.key === key : key <= event.key && event.key < end;
  return isInside && op === event.op && revision === event.revision && deleted !== 0;
}

test("the audit logs name each change that a watch sees, and no other", async () => {
  const seen = new Set<string>();
  for (let seed = 1; seed <= SEEDS; seed++) {
    const world = await play(seed);
    const lines = await world.lines();
    const changes = lines.filter(({ result, key }) => (result === "ok" || result === "applied") && key !== undefined);
    for (const event of world.events) {
      const told = changes.filter((line) => covers(line, event));
      const text = `seed ${seed}: ${JSON.stringify({ event, told })}`;
      ok(told.length > 0, `omitted, ${text}`);
      equal(new Set(told.map(({ server }) => server)).size, told.length, `twice in one log, ${text}`);
      ok(event.value === undefined || told.every(({ call }) => world.values.get(call) === event.value), `by another call, ${text}`);
    }
    for (const line of changes) {
      equal(
        world.events.filter((event) => covers(line, event)).length,
        line.deleted ?? 1,
        `invented, seed ${seed}: ${JSON.stringify(line)}`,
      );
    }
    for (const { call, result, repeat } of lines) {
      ok(result === "repeated" ? repeat : !repeat || (result !== "ok" && result !== "applied"), `seed ${seed}: ${call} is marked wrongly`);
      seen.add(call === "lease expiry" ? call : result.replace(/:.*/, ""));
    }
  }
  deepEqual(
    ["ok", "unknown", "applied", "repeated", "lease expiry"].filter((kind) => !seen.has(kind)),
    [],
    "every kind of line occurred",
  );
});

test("the end of a large lease names its first keys, and counts the others", async () => {
  const world = new World(await TestCluster.started(SERVERS.length));
  const lease = leaseId(255n);
  await world.write({ kind: "grantLease", lease, ttlSeconds: 600 });
  for (let from = 0; from < LEASE_KEYS_MAX + 100; from += 100) {
    const success = Array.from(
      { length: 100 },
      (_, i) => ({ kind: "put", key: utf8Encode(`${from + i}`), value: EMPTY_BYTES, lease }) as const,
    );
    await world.write({ kind: "txn", compares: [], success, failure: [] });
  }
  await world.write({ kind: "revokeLease", lease });
  const deletes = (await world.lines()).filter(({ op }) => op === "delete");
  deepEqual([deletes.length, deletes[0]?.key, deletes.at(-1)?.key, deletes.at(-1)?.deleted], [LEASE_KEYS_MAX + 1, "0", undefined, 100]);
});

test("a transaction whose reply was too long for the server is recorded as made, with its revision", () => {
  const lines: [string, object][] = [];
  const who = { record: (result: string, { revision }: { revision?: number }) => lines.push([result, { revision }]) };
  const put = { kind: "put", key: utf8Encode("k"), value: EMPTY_BYTES } as const;
  const waiter = { deadline: 0, done: () => {}, fail: () => {} };
  const txn = { kind: "txn", compares: [], success: [put], failure: [] } as const;
  const { witness } = audited(who as never, txn, waiter, { wantsWrites: true, number: undefined });
  witness?.({ kind: "error", revision: 7, error: kvError("reply-dropped") } as Reply, {} as never);
  deepEqual(lines, [["ok", { revision: 7 }]]);
});
