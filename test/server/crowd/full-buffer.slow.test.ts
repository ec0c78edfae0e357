// Only in a full run.
/**
 * Clients ask a real server for three times its buffer `connections`. Those that read get everything, and the server stays within its
 * memory. They use a Unix socket, whose buffers are small: those of TCP on one machine would take most of the answers.
 */
import { equal, match, ok } from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createConnection, createServer } from "node:net";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { SYNOD } from "../../support/processes.ts";
import { Servers } from "../../support/stores.ts";
import { pause, until, within } from "../../support/wait.ts";
import { clear, DEMANDS, type Demand, GRPC_ONLY, watch } from "./demands.ts";
import { type Answer, grpcReader, http1Reader, http2Reader, type Reader, valueBytesOf, webSocketReader } from "./readers.ts";

const MIB = 2 ** 20;
type Size = { readonly memoryBytes: number; readonly totalBytes: number };
const READING: Size = { memoryBytes: 256 * MIB, totalBytes: 3 * 22 * MIB };
/** The replies of writes are also kept by the server's session, which the smallest server has no room for. */
const WRITING: Size = { memoryBytes: 512 * MIB, totalBytes: 3 * 44 * MIB };
const MANY = 200;
/** An event of a megabyte for each of them leaves answers no room. */
const DEAF_WATCHERS = 30;
/** The clients are busy for so long before they read. */
const BUSY_MS = 300;
const linuxOnly = { skip: process.platform !== "linux" && "reads the server's memory from /proc" };

const PROTOCOLS = { gRPC: grpcReader, "JSON by HTTP/2": http2Reader, "JSON by HTTP/1": http1Reader, WebSocket: webSocketReader };
type Row = readonly [protocol: keyof typeof PROTOCOLS, kind: keyof typeof DEMANDS, size: number, connections: number];

/** Whether the protocol can make such calls at once. */
function isPossible([protocol, kind, , connections]: Row): boolean {
  if (kind === "watchers of one stream") {
    return connections === 1;
  }
  if (protocol === "JSON by HTTP/1" || protocol === "WebSocket") {
    return connections > 1 && (protocol === "WebSocket" ? kind.includes("watch") : !GRPC_ONLY.includes(kind));
  }
  return protocol === "gRPC" || !GRPC_ONLY.includes(kind);
}

const ROWS = Object.keys(PROTOCOLS)
  .flatMap((protocol) => Object.keys(DEMANDS).map((kind) => [protocol, kind]))
  .flatMap((row) => [100, 1900, 5000, 25_000, 50_000, 200_000, 1_000_000].map((size) => [...row, size]))
  .flatMap((row) => [1, MANY].map((connections) => [...row, connections] as unknown as Row))
  .filter(isPossible);

/** `path` is its Unix socket. The launcher fits the heap to the variable, as to a container. `SYNOD_PROGRAM` names another `bin/synod`. */
async function start(t: TestContext, size: Size) {
  const program = ["env", `SYNOD_MAX_MEMORY_BYTES=${size.memoryBytes}`, process.env["SYNOD_PROGRAM"] ?? SYNOD, "server"];
  const servers = await Servers.create("Synod", { program });
  t.after(() => servers.close());
  const path = join(servers.cluster.folder, "s");
  program.push(`--client-listen=${servers.endpoint(0)},unix://${path}`);
  servers.cluster.start();
  await servers.leader();
  return { servers, path, ...size };
}

function checkMemory({ servers: { pids }, memoryBytes }: Size & { readonly servers: Servers }): string {
  const peakBytes = 1024 * Number(/VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${pids[0]}/status`, "utf8"))?.[1]);
  const text = `the server took up to ${Math.round(peakBytes / MIB)} of ${memoryBytes / MIB} MiB`;
  ok(peakBytes < 0.9 * memoryBytes, text);
  return text;
}

/** Reads the values that are due, and the end of a call that has one. */
async function read(answer: Answer, { call, bytes }: Demand): Promise<void> {
  const ends = call.method.methodKind === "unary" || call.method.name === "RangeStream";
  let got = 0;
  while (ends || got < bytes) {
    const next = await answer.next();
    if (next.done === true) {
      break;
    }
    got += valueBytesOf(next.value);
  }
  equal(got, bytes);
}

async function serve(readers: readonly Reader[], demand: Demand): Promise<void> {
  const answers = Array.from({ length: demand.count }, (_, i) => (readers[i % readers.length] as Reader).open(demand.call));
  if (demand.cause !== undefined) {
    for (const answer of answers.flatMap((one) => demand.call.requests.map(() => one))) {
      await answer.next();
    }
    await demand.cause();
  }
  await pause(BUSY_MS);
  await within("all answers", Promise.all(answers.map((answer) => read(answer, demand))));
}

for (const [protocol, kind] of new Map(ROWS.map((row) => [`${row[0]} ${row[1]}`, row])).values()) {
  test(`${kind} by ${protocol}: clients that read get three times the buffer`, linuxOnly, async (t) => {
    const server = await start(t, kind.startsWith("failed") ? WRITING : READING);
    const { servers, path, totalBytes } = server;
    for (const [, , size, connections] of ROWS.filter((row) => row[0] === protocol && row[1] === kind)) {
      await t.test(`of ${size} bytes, on ${connections === 1 ? "one connection" : "many connections"}`, async (row) => {
        const callsMax = protocol === "JSON by HTTP/1" || protocol === "WebSocket" ? connections : Number.POSITIVE_INFINITY;
        await clear(servers);
        const demand = await DEMANDS[kind]({ servers, size, totalBytes, callsMax });
        const readers = Array.from({ length: Math.min(connections, demand.count) }, () => PROTOCOLS[protocol](path));
        row.after(() => readers.map((reader) => reader.close()));
        await serve(readers, demand);
        row.diagnostic(checkMemory(server));
      });
    }
  });
}

test(
  "clients that never read, that trickle or that leave a stream unread hold up nobody, and only the first kind is ended",
  linuxOnly,
  async (t) => {
    const server = await start(t, WRITING);
    const { servers, path, totalBytes } = server;
    const scene = { servers, size: 50_000, totalBytes, callsMax: Number.POSITIVE_INFINITY };
    const [list, swaps] = [await DEMANDS.list(scene), await DEMANDS["failed swap"](scene)];
    const [deaf, trickler] = [await throttled(t, path), await throttled(t, path)];
    const [deafReader, tricklingReader, busy] = [grpcReader(deaf.path), grpcReader(trickler.path), grpcReader(path)];
    t.after(() => [deafReader, tricklingReader, busy].map((reader) => reader.close()));
    const unread = busy.open(list.call);
    await pause(BUSY_MS);
    for (let i = 0; i < swaps.count; i++) {
      deafReader.open(swaps.call);
    }
    const deafWatchers = Array.from({ length: DEAF_WATCHERS }, () => http1Reader(path));
    t.after(() => deafWatchers.map((reader) => reader.close()));
    await Promise.all(deafWatchers.map((reader) => reader.open(watch({ key: btoa("large"), range_end: "" })).next()));
    await servers.ask(0, "kv/put", { key: btoa("large"), value: btoa("v".repeat(1_000_000)) });
    const trickled = serve([tricklingReader], swaps);
    const trickle = setInterval(() => trickler.pass(10_000), 100);
    t.after(() => clearInterval(trickle));

    // A deaf client is ended after 10 s, and all the swaps would take about that much CPU time.
    await serve([busy], { ...swaps, count: Math.ceil(swaps.count / 8) });
    const watcher = http1Reader(path);
    t.after(() => watcher.close());
    const small = { key: btoa("small"), value: btoa("v".repeat(5000)) };
    const cause = () => servers.ask(0, "kv/put", small);
    await serve([watcher], { call: watch({ key: small.key, range_end: "" }), count: 1, bytes: 5000, cause });
    const endings = (): readonly string[] => servers.cluster.server(0).log.match(/Its connection was ended.*/g) ?? [];
    equal(endings().length, 0, "both were served while the others held their memory");
    await until("the end of a deaf client", () => endings()[0] ?? null);
    match(endings().join(), /^Its connection was ended: it took no bytes for 1\d s/);
    trickler.pass(Number.POSITIVE_INFINITY);
    await Promise.all([trickled, read(unread, list)]);
    checkMemory(server);
  },
);

/** A way to the server at `path` for one client, which gets only as many bytes as `pass` allows. */
async function throttled(t: TestContext, path: string): Promise<{ readonly path: string; pass(bytes: number): void }> {
  const server = createConnection(path).on("error", () => {});
  let allowed = 0;
  let flow = (): void => {};
  const listener = createServer((client) => {
    client.on("error", () => {}).pipe(server);
    flow = () => {
      for (let chunk = allowed > 0 && server.read(); chunk; chunk = allowed > 0 && server.read()) {
        allowed -= chunk.length;
        client.write(chunk);
      }
    };
    server.on("readable", flow).on("close", () => client.destroy());
  });
  const own = `${path}${randomUUID().slice(0, 4)}`;
  await once(listener.listen(own), "listening");
  t.after(() => [listener.close(), server.destroy()]);
  return {
    path: own,
    pass: (bytes) => {
      allowed += bytes;
      flow();
    },
  };
}
