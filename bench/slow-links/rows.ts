/** The rows of `npm run bench -- distance`. Each gets a new cluster. */
import { rmSync } from "node:fs";
import { KV } from "../../src/api/gen/etcd/rpc_pb.js";
import { GRPC_STATUS } from "../../src/grpc/terms/status.js";
import { ApiClient } from "../../test/support/api-client.js";
import { BalancingClient } from "../../test/support/balancing-client.js";
import { PERFECT } from "../../test/support/links/links.js";
import { addMember, awaitProbe, removeMember } from "../../test/support/runbook.js";
import { eachOf, pause, pauseUntil, until } from "../../test/support/wait.js";
import { spread } from "../common/statistics.js";
import { SIZE, type Trio } from "./trio.js";

const JOIN_MS_MAX = 120_000;
const REFUSED_PAUSE_MS = 50;
const [NEAR_MS, FAR_MS] = [30, 100];
const WRITERS = 128;
/** The writers' open puts then take 2 s to cross a link of any speed. */
const VALUE_BYTES_PER_MEGABIT = 2000;
/** The link carries 62.5 such puts a second. Puts count only once the queues have had time to fill. */
const OVERLOAD = { megabits: 5, valueBytes: 10_000, perSecond: 125, timeoutMs: 5000, warmUpMs: 15_000 };

/** `size` scales the stored data, and a load lasts for `seconds`. */
export type Scale = { readonly size: number; readonly seconds: number };
export type Figures = Readonly<Record<string, number>>;
export type Row = {
  readonly name: string;
  /** The delay from the first start on, since TCP remembers a shorter one. Without it the servers need no relay. */
  readonly roundTripMs?: number;
  readonly measure: (trio: Trio, scale: Scale) => Promise<Figures>;
};

async function msOf(work: () => Promise<unknown>): Promise<number> {
  const from = performance.now();
  await work();
  return performance.now() - from;
}

/** Begins `perSecond` calls at random moments, whatever the answers do, until `work` ends. Returns the time that each took. */
async function callDuring(work: Promise<unknown>, perSecond: number, call: (turn: number) => Promise<unknown>): Promise<number[]> {
  const calls: Promise<number>[] = [];
  const over = work.then(() => true);
  do {
    calls.push(msOf(() => call(calls.length)));
  } while (!(await Promise.race([over, pause((-Math.log(1 - Math.random()) * 1000) / perSecond)])));
  return Promise.all(calls);
}

/** A follower loses its disk and is replaced by etcd's runbook, while a client that names all three puts and gets. */
async function replace(trio: Trio, { size }: Scale): Promise<Figures> {
  const { servers } = trio;
  const megabytes = Math.ceil(200 * size);
  await trio.fill((await trio.roles()).coordinator, megabytes);
  const { coordinator, follower } = await trio.roles();
  const { dataDir, paxosAddress, clientAddress } = servers.cluster.server(follower);
  await servers.kill(follower);
  rmSync(dataDir, { recursive: true });
  const join = async (): Promise<number> => {
    const step = { through: servers.endpoint(coordinator), peerUrl: `https://${paxosAddress}` };
    await removeMember(step);
    await addMember(step);
    servers.startWith(follower, { members: SIZE, state: "existing" });
    const readyMs = await msOf(() => awaitProbe(clientAddress, ["/readyz"], JOIN_MS_MAX));
    await pause(2000);
    return readyMs;
  };
  const client = servers.cluster.own(new BalancingClient(servers.endpoints));
  const request = { key: Buffer.from("small") };
  const joined = join();
  const calls = await callDuring(joined, 20, (turn) =>
    turn % 2 === 0 ? client.call(KV.method.put, request, 5000) : client.call(KV.method.range, request, 5000),
  );
  return {
    [`seconds until ready with ${megabytes} MB`]: (await joined) / 1000,
    calls: calls.length,
    "failed calls": Object.values(client.failures).reduce((sum, count) => sum + count, 0),
  };
}

/** Writers fill links of `megabits` and 30 ms. One follower may have thinner ones. */
function flood(at: "coordinator" | "follower", megabits: number, followerMegabits = megabits): Row["measure"] {
  return async (trio, { seconds }) => {
    const roles = await trio.roles();
    const term = await trio.servers.term();
    const valueBytes = megabits * VALUE_BYTES_PER_MEGABIT;
    trio.reshape({ roundTripMs: NEAR_MS, megabits });
    trio.reshape({ roundTripMs: NEAR_MS, megabits: followerMegabits }, roles.follower);
    const endsAt = performance.now() + seconds * 1000;
    let bytes = 0;
    const write = async (writer: number): Promise<void> => {
      while (performance.now() < endsAt) {
        if (await trio.put(roles[at], `flood/${writer}`, valueBytes)) {
          bytes += valueBytes;
        } else {
          await pause(REFUSED_PAUSE_MS);
        }
      }
    };
    const writing = msOf(() => eachOf(Array(WRITERS).keys(), WRITERS, write));
    const getsMs = await callDuring(writing, 10, () => trio.get(roles.coordinator));
    return {
      "MB/s": bytes / (await writing) / 1000,
      "bytes sent per byte acknowledged": trio.wiring.links.carriedBytesMax / bytes,
      "a get meanwhile, ms": spread(getsMs).median,
      "failed calls": trio.failed,
      elections: (await trio.servers.term()) - term,
    };
  };
}

/** The followers get twice the puts that the coordinator's links carry. The link between them is fast, or as thin. */
function overload(thin: "coordinator" | "all"): Row["measure"] {
  return async (trio, { seconds }) => {
    const { servers } = trio;
    const { megabits, valueBytes, perSecond, timeoutMs, warmUpMs } = OVERLOAD;
    const { coordinator } = await trio.roles();
    const term = await servers.term();
    trio.reshape({ roundTripMs: NEAR_MS, megabits }, thin === "all" ? undefined : coordinator);
    const clients = servers.endpoints.toSpliced(coordinator, 1).map((endpoint) => servers.cluster.own(new ApiClient(endpoint)));
    const request = { key: Buffer.from("overload"), value: Buffer.alloc(valueBytes, 1) };
    const put = async (turn: number) => {
      const from = performance.now();
      const code = await clients[turn % clients.length]?.call(KV.method.put, request, timeoutMs).then(
        () => GRPC_STATUS.OK,
        (error) => error.code,
      );
      return { code, ms: performance.now() - from };
    };
    const puts = [];
    for (const start = performance.now(); puts.length < (warmUpMs / 1000 + seconds) * perSecond; puts.push(put(puts.length))) {
      await pauseUntil(start + (puts.length * 1000) / perSecond);
    }
    const ends = (await Promise.all(puts)).slice((warmUpMs / 1000) * perSecond);
    const done = ends.filter(({ code }) => code === GRPC_STATUS.OK).length;
    const refusalsMs = ends.flatMap(({ code, ms }) => (code === GRPC_STATUS.RESOURCE_EXHAUSTED ? ms : []));
    return {
      "puts that succeed, % of the link's rate": (200 * done) / ends.length,
      "refused puts": refusalsMs.length,
      "the slowest refusal, ms": Math.max(0, ...refusalsMs),
      "other failed puts": ends.length - done - refusalsMs.length,
      elections: (await servers.term()) - term,
    };
  };
}

/** A follower has missed much, and starts 150 ms away. */
async function catchUp(trio: Trio, { size }: Scale): Promise<Figures> {
  const { coordinator, follower } = await trio.roles();
  const megabytes = Math.ceil(150 * size);
  await trio.servers.stop(follower);
  await trio.fill(coordinator, megabytes);
  await pause(3000); // the others finish their snapshots
  const { header } = await trio.servers.ask<{ header: { revision: string } }>(coordinator, "maintenance/status");
  trio.reshape({ ...PERFECT, roundTripMs: 150 });
  trio.servers.restart(follower);
  const hasAll = async (): Promise<true | null> => (await trio.revision(follower)) >= Number(header.revision) || null;
  const ms = await msOf(() => until("the follower to catch up", hasAll, JOIN_MS_MAX));
  return { [`seconds for ${megabytes} MB`]: ms / 1000, "MB sent": trio.wiring.links.carriedBytesMax / 1e6 };
}

/** 440 calls a second, 100 ms apart: the median of each kind, beyond its time without a delay. */
async function roundTrips(trio: Trio, { seconds }: Scale): Promise<Figures> {
  const kinds = Object.entries(await trio.roles()).flatMap(([role, index]) => [
    { name: `put at the ${role}`, perSecond: 20, call: (turn: number) => trio.put(index, `key/${turn}`, 2048) },
    { name: `get at the ${role}`, perSecond: 200, call: () => trio.get(index) },
  ]);
  const mediansMs = (forMs: number): Promise<number[]> =>
    Promise.all(kinds.map(async ({ perSecond, call }) => spread(await callDuring(pause(forMs), perSecond, call)).median));
  trio.reshape({ ...PERFECT, roundTripMs: FAR_MS });
  const far = await mediansMs(seconds * 1000);
  trio.wiring.links.reshape(PERFECT);
  const near = await mediansMs(2000);
  const trips = kinds.map(({ name }, at) => [name, ((far[at] ?? Number.NaN) - (near[at] ?? Number.NaN)) / FAR_MS]);
  return { ...Object.fromEntries(trips), "failed calls": trio.failed };
}

export const ROWS: readonly Row[] = [
  { name: "replace", measure: replace },
  { name: "full-10", roundTripMs: NEAR_MS, measure: flood("coordinator", 10) },
  { name: "full-10-follower", roundTripMs: NEAR_MS, measure: flood("follower", 10) },
  { name: "full-100", roundTripMs: NEAR_MS, measure: flood("coordinator", 100) },
  { name: "full-100-follower", roundTripMs: NEAR_MS, measure: flood("follower", 100) },
  { name: "thin-follower", roundTripMs: NEAR_MS, measure: flood("coordinator", 100, 10) },
  { name: "overload", roundTripMs: NEAR_MS, measure: overload("all") },
  { name: "thin-coordinator", roundTripMs: NEAR_MS, measure: overload("coordinator") },
  { name: "catch-up", roundTripMs: 0, measure: catchUp },
  { name: "round-trips", roundTripMs: FAR_MS, measure: roundTrips },
];
