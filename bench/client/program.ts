/**
 * One measurement of one client library, in a new process: `program.js LIBRARY ENTRY ENDPOINTS`. It prints its figures as JSON. It must
 * import nothing before the library, whose import it times.
 */
import type * as Ours from "../../src/client/index.js";

/** The figures of one process. */
export type Figures = Readonly<
  Record<"importMs" | "putRate" | "putCpu" | "getRate" | "getCpu" | "eventMs" | "eventRate" | "eventCpu", number>
>;

/** The same three things in either library. `watch` begins behind a revision. */
type Library = {
  put(key: string, value: string): Promise<number>;
  get(key: string): Promise<unknown>;
  watch(prefix: string, after: number, onPut: () => void): void;
};

const CALLS = 10_000;
const SINGLE_EVENTS = 300;
const VALUE = "v".repeat(256);

const [name, entry = "", endpoints = ""] = process.argv.slice(2);
const importedAt = performance.now();
const imported = await import(entry);
const importMs = performance.now() - importedAt;

function ours(): Library {
  const db = (imported as typeof Ours).connect(endpoints);
  const watch = async (prefix: string, after: number, onPut: () => void): Promise<void> => {
    for await (const _change of db.watch({ prefix }, { after })) {
      onPut();
    }
  };
  return { put: (key, value) => db.put(key, value), get: (key) => db.get(key), watch: (...given) => void watch(...given) };
}

function etcd3(): Library {
  const db = new imported.Etcd3({ hosts: endpoints.split(",") });
  return {
    put: async (key, value) => Number((await db.put(key).value(value)).header.revision),
    get: (key) => db.get(key).string(),
    watch: (prefix, after, onPut) =>
      db
        .watch()
        .prefix(prefix)
        .startRevision(`${after + 1}`)
        .watcher()
        .on("put", onPut),
  };
}

/** Calls a second, and microseconds of this process's CPU for each. */
async function timed(work: () => Promise<unknown>): Promise<readonly [rate: number, cpu: number]> {
  const [cpuBefore, startedAt] = [process.cpuUsage(), performance.now()];
  await work();
  const { user, system } = process.cpuUsage(cpuBefore);
  return [(CALLS * 1000) / (performance.now() - startedAt), (user + system) / CALLS];
}

const library = name === "etcd3" ? etcd3() : ours();
const keys = Array.from({ length: CALLS }, (_, at) => `bench/${at}`);
let onEvent = (): void => {};

/** Resolves with the time at which `count` more events have come. */
function events(count: number): Promise<number> {
  let left = count;
  return new Promise((resolve) => {
    onEvent = () => --left === 0 && resolve(performance.now());
  });
}

async function readBack(key: string): Promise<void> {
  if ((await library.get(key)) !== VALUE) {
    throw new Error(`${key} was not stored`);
  }
}

const before = await library.put("connected", "");
const [putRate, putCpu] = await timed(() => Promise.all(keys.map((key) => library.put(key, VALUE))));
const [getRate, getCpu] = await timed(() => Promise.all(keys.map(readBack)));
const [eventRate, eventCpu] = await timed(() => Promise.all([events(CALLS), library.watch("bench/", before, () => onEvent())]));
const delays: number[] = [];
for (const key of keys.slice(0, SINGLE_EVENTS)) {
  const sentAt = performance.now();
  const [arrivedAt] = await Promise.all([events(1), library.put(key, VALUE)]);
  delays.push(arrivedAt - sentAt);
}
const eventMs = delays.sort((a, b) => a - b)[SINGLE_EVENTS / 2] as number;
const figures: Figures = { importMs, putRate, putCpu, getRate, getCpu, eventMs, eventRate, eventCpu };
process.stdout.write(JSON.stringify(figures), () => process.exit());
