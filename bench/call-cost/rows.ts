/** The work whose cost is counted. Each call goes to the coordinator when all servers sleep, and its answer is checked. */
import assert from "node:assert/strict";
import { create, type DescMethod, fromBinary, type MessageInitShape, type MessageShape, toBinary } from "@bufbuild/protobuf";
import { Compare_CompareTarget, KV, Lease, Watch } from "../../src/api/gen/etcd/rpc_pb.ts";
import type { Channel } from "../../src/grpc/channel.ts";
import { GRPC_STATUS } from "../../src/grpc/terms/status.ts";
import type { Lockstep } from "./lockstep.ts";

/** `channels` lead to the servers of `lockstep`, of which the coordinator is the first. `dial` opens one more to that one. */
export type Stage = { readonly lockstep: Lockstep; readonly channels: readonly [Channel, Channel, Channel]; readonly dial: () => Channel };

export type Row = {
  /** How many units of the work warm the servers up, and how many are then counted. */
  readonly warmUp: number;
  readonly counted: number;
  /** Whether clients come by mutual TLS. */
  readonly isEncrypted?: boolean;
  readonly setUp: (stage: Stage) => Promise<Work>;
};

/** Only `run` is counted. */
type Work = { readonly prepare?: (units: number) => Promise<void>; readonly run: (units: number) => Promise<unknown> };

/** So one heartbeat falls on 400 calls. */
const CALL_MS = 0.25;
const TICK_MS = 5;
const TTL = 60n;
const key = Buffer.from("/registry/pods/1");
const SMALL = Buffer.alloc(256, "v");
const OBJECT = Buffer.alloc(2000, "v");
const LARGE = Buffer.alloc(100_000, "v");

type Request<M extends DescMethod> = MessageInitShape<M["input"]>;
type Response<M extends DescMethod> = MessageShape<M["output"]>;
const pathOf = ({ parent, name }: DescMethod): string => `/${parent.typeName}/${name}`;
const encode = <M extends DescMethod>({ input }: M, request: Request<M>): Uint8Array => toBinary(input, create(input, request));

async function call<M extends DescMethod>(channel: Channel, method: M, request: Request<M>): Promise<Response<M>> {
  const { message, statusMessage } = await channel.unary(pathOf(method), encode(method, request));
  assert.ok(message !== undefined, statusMessage);
  return fromBinary<M["output"]>(method.output, message);
}

/** Opens a stream. The result sends a request if it is given one, and resolves with the next response. */
function open<M extends DescMethod>(channel: Channel, method: M): (request?: Request<M>) => Promise<Response<M>> {
  const waiting: Array<(response: Response<M>) => void> = [];
  const onMessage = (message: Uint8Array): void => waiting.shift()?.(fromBinary<M["output"]>(method.output, message));
  const stream = channel.open(pathOf(method), { onMessage, onEnd: () => {} });
  return (request) => {
    assert.ok(request === undefined || stream.send(encode(method, request)));
    return new Promise((resolve) => waiting.push(resolve));
  };
}

async function repeat(lockstep: Lockstep, times: number, work: () => Promise<unknown>, millis = CALL_MS): Promise<void> {
  for (let i = 0; i < times; i++) {
    const done = work();
    await lockstep.pass(millis);
    await lockstep.run(done);
  }
}

/** `begin` returns a function that makes one call. */
function calls(begin: (channel: Channel) => Promise<() => Promise<unknown>>, warmUp = 6000, counted = 800): Row {
  const setUp: Row["setUp"] = async ({ lockstep, channels }) => {
    const one = await lockstep.run(begin(channels[0]));
    await lockstep.run(one(), TICK_MS); // the first renewal waits for a tick
    return { run: (units) => repeat(lockstep, units, one) };
  };
  return { warmUp, counted, setUp };
}

const puts = (value: Buffer) => async (channel: Channel) => () => call(channel, KV.method.put, { key, value });

async function gets(channel: Channel): Promise<() => Promise<void>> {
  await call(channel, KV.method.put, { key, value: SMALL });
  return async () => assert.equal((await call(channel, KV.method.range, { key })).kvs[0]?.value.length, SMALL.length);
}

async function updates(channel: Channel): Promise<() => Promise<void>> {
  const put = { key, value: OBJECT };
  const watch = open(channel, Watch.method.watch);
  await watch({ requestUnion: { case: "createRequest", value: { key, prevKv: true } } });
  let revision = 0n;
  return async () => {
    const compare = [{ key, target: Compare_CompareTarget.MOD, targetUnion: { case: "modRevision", value: revision } as const }];
    const event = watch();
    const answer = await call(channel, KV.method.txn, { compare, success: [{ request: { case: "requestPut", value: put } }] });
    assert.ok(answer.succeeded);
    revision = (await event).events[0]?.kv?.modRevision ?? 0n;
  };
}

const renewals = (length: number) => async (channel: Channel) => {
  const leases = await Promise.all(Array.from({ length }, () => call(channel, Lease.method.leaseGrant, { TTL })));
  const renew = open(channel, Lease.method.leaseKeepAlive);
  return () => Promise.all(leases.map(async ({ ID }) => assert.equal((await renew({ ID })).TTL, TTL)));
};

/** Each unit is a new connection by mutual TLS, which stays open. The first ones of a server are the ones that matter. */
function connections(use: (channel: Channel) => Promise<unknown>): Row {
  const setUp: Row["setUp"] = async ({ lockstep, channels, dial }) => {
    await lockstep.run(puts(OBJECT)(channels[0]).then((put) => put()));
    return { run: (units) => repeat(lockstep, units, () => use(dial()), TICK_MS) };
  };
  return { warmUp: 10, counted: 200, isEncrypted: true, setUp };
}

const shakeHands = async (channel: Channel): Promise<void> =>
  assert.equal((await channel.unary("/no/call", SMALL)).status, GRPC_STATUS.UNIMPLEMENTED);

async function listAndWatch(channel: Channel): Promise<void> {
  const range = { key: Buffer.from("/registry/pods/"), rangeEnd: Buffer.from("/registry/pods0") };
  const { kvs, header } = await call(channel, KV.method.range, range);
  const value = { ...range, startRevision: (header?.revision ?? 0n) + 1n, prevKv: true, progressNotify: true };
  const { created } = await open(channel, Watch.method.watch)({ requestUnion: { case: "createRequest", value } });
  assert.deepEqual([kvs.length, created], [1, true]);
}

export const rest = (lockstep: Lockstep, seconds: number): Promise<void> =>
  repeat(lockstep, (seconds * 1000) / TICK_MS, async () => {}, TICK_MS);

/** A follower stands still until its links have given up, and misses the writes that follow. */
async function catchUp({ lockstep, channels }: Stage): Promise<Work> {
  const all = lockstep.servers;
  return {
    async prepare(megabytes) {
      lockstep.servers = all.slice(0, -1);
      await rest(lockstep, 5);
      await repeat(lockstep, (megabytes * 1e6) / LARGE.length, await puts(LARGE)(channels[0]));
      await rest(lockstep, 1);
    },
    run() {
      lockstep.servers = all;
      return lockstep.run(call(channels[2], KV.method.range, { key, countOnly: true }), TICK_MS);
    },
  };
}

export const ROWS: Readonly<Record<string, Row>> = {
  get: calls(gets),
  put: calls(puts(SMALL)),
  "guarded update": calls(updates),
  renewal: calls(renewals(1)),
  "64 renewals": calls(renewals(64), 1200, 400),
  "put of 100 KB": calls(puts(LARGE), 400, 400),
  handshake: connections(shakeHands),
  "handshake with list and watch": connections(listAndWatch),
  "MB of catch-up": { warmUp: 20, counted: 80, setUp: catchUp },
};
