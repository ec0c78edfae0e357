/** Clients that run through a move and are never told of it. Each fails the run if it loses what a store has promised. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { connect } from "../../../src/client/index.ts";
import { type ApiServer, WATCH_ENDED } from "../../support/api-server.ts";
import { ending, startLogged } from "../../support/processes.ts";
import { pause, until } from "../../support/wait.ts";
import { APP, switchUrls, type Trip } from "./trip.ts";

const API_WRITES_A_SECOND = 20;
const VALUE = "v".repeat(256);
/** A writer leaves out the writes that are due while this many are unanswered. */
const OPEN_MAX = 256;
const TICK_MS = 5;
const LOCK_SECONDS = 10;
const LISTINGS = "apiserver_watch_cache_initializations_total";

/** `pauseMs`: the longest gap between two acknowledged writes, which began at `pausedAt`. `rate`: those of each second before that gap. */
export type Writes = { readonly count: number; readonly pauseMs: number; readonly pausedAt: number; readonly rate: number };
export type Seen = { readonly direct: Writes; readonly api: Writes; readonly caches: number; readonly movedAt: number };

let names = 0;

/** Writes a new name at a steady rate, and never repeats one that failed. */
class Writer {
  /** The revision of each acknowledged name. */
  readonly acknowledged = new Map<string, number>();
  private readonly times: number[] = [];
  private readonly timer: NodeJS.Timeout;
  private open = 0;
  private lastError: unknown;

  constructor(rate: number, write: (name: string) => Promise<number>) {
    let dueAt = performance.now();
    this.timer = setInterval(() => {
      for (; dueAt <= performance.now(); dueAt += 1000 / rate) {
        if (this.open < OPEN_MAX) {
          void this.attempt(`write-${++names}`, write);
        }
      }
    }, TICK_MS);
  }

  private async attempt(name: string, write: (name: string) => Promise<number>): Promise<void> {
    this.open++;
    try {
      this.acknowledged.set(name, await write(name));
      this.times.push(performance.now());
    } catch (error) {
      this.lastError = error;
    }
    this.open--;
  }

  async awaitMore(): Promise<void> {
    const wanted = this.times.length + this.open + API_WRITES_A_SECOND;
    await until("more acknowledged writes", () => this.times.length >= wanted || Promise.reject(this.lastError));
  }

  async stop(): Promise<Writes> {
    clearInterval(this.timer);
    await until("the last answers", () => this.open === 0 || null);
    const gaps = this.times.slice(1).map((at, i) => at - (this.times[i] ?? 0));
    const pauseMs = gaps.reduce((most, gap) => Math.max(most, gap));
    const before = gaps.slice(0, gaps.indexOf(pauseMs));
    const pausedAt = this.times[before.length] ?? 0;
    return { count: this.times.length, pauseMs, pausedAt, rate: (1000 * before.length) / before.reduce((sum, gap) => sum + gap, 0) };
  }

  /** `stored` and `events` may also have writes whose answer was lost. */
  async verify(stored: ReadonlyMap<string, number>, events: () => Promise<readonly string[]>): Promise<void> {
    const lost = [...this.acknowledged].filter(([name, revision]) => stored.get(name) !== revision);
    assert.deepEqual(lost, [], "acknowledged writes that are lost, or have another revision");
    const seen = await until(`${stored.size} events`, async () => {
      const all = await events();
      return all.length >= stored.size || all.some((one) => /^ERROR/.test(one)) ? all : null;
    });
    const inOrder = [...stored].sort(([, a], [, b]) => a - b).map(([name]) => `ADDED ${name}`);
    assert.deepEqual(seen, inOrder);
  }
}

/** The API server drops a watcher that is too slow for a burst of events. Only then does this one resume, as Kubernetes' clients do. */
async function watchConfigMaps(api: ApiServer, since: string): Promise<() => Promise<readonly string[]>> {
  const dropped = () => api.metric("apiserver_terminated_watchers_total", '"configmaps"');
  const droppedBefore = await dropped();
  const earlier: string[] = [];
  let events = await api.watch("configmaps", since);
  return async () => {
    if (events.at(-1) === WATCH_ENDED && (await dropped()) > droppedBefore) {
      console.log("         The API server dropped a slow watcher, which resumes.");
      earlier.push(...events.slice(0, -1));
      const last = await api.call("GET", `configmaps/${earlier.at(-1)?.split(" ")[1]}`);
      events = await api.watch("configmaps", last.metadata.resourceVersion);
    }
    return [...earlier, ...events];
  };
}

/** Runs `move` while one client writes and watches through the API server, and one directly, `rate` times a second. */
export async function amidWrites({ api, plane, relays }: Trip, rate: number, move: () => Promise<void>): Promise<Seen> {
  const { ca, cert, key } = plane.access;
  const tls = { ca: readFileSync(ca), cert: readFileSync(cert), key: readFileSync(key) };
  const client = connect(switchUrls(relays), { tls, login: APP });
  const app = client.namespace(`app/${names}/`);
  const events: string[] = [];
  const watch = async (): Promise<void> => {
    for await (const change of app.watch()) {
      events.push(`ADDED ${change.key}`);
    }
  };
  watch().catch((error: unknown) => events.push(`ERROR ${error}`));
  const since = (await api.call("GET", "configmaps")).metadata.resourceVersion;
  const apiEvents = await watchConfigMaps(api, since);
  const direct = new Writer(rate, (name) => app.put(name, VALUE));
  const indirect = new Writer(API_WRITES_A_SECOND, async (name) =>
    Number((await api.call("POST", "configmaps", { metadata: { name }, data: { a: VALUE } })).metadata.resourceVersion),
  );
  await Promise.all([direct.awaitMore(), indirect.awaitMore()]);
  const caches = await api.metric(LISTINGS);
  assert.ok(caches > 0, `the API server has no ${LISTINGS}`);

  await move();
  const movedAt = performance.now();

  await Promise.all([direct.awaitMore(), indirect.awaitMore()]);
  const seen = { direct: await direct.stop(), api: await indirect.stop(), caches, movedAt };
  await direct.verify(new Map((await app.list().toArray()).map((entry) => [entry.key, entry.revision])), async () => events);
  // The API server would answer from its cache, which could hide a loss.
  const prefix = "/registry/configmaps/default/";
  const root = connect(switchUrls(relays), { tls });
  const stored = await root
    .namespace(prefix)
    .as({ encode: String, decode: () => "" })
    .list()
    .toArray();
  const added = stored.filter(({ revision }) => revision > Number(since));
  await indirect.verify(new Map(added.map((entry) => [entry.key, entry.revision])), apiEvents);
  await assert.rejects(client.get(prefix), { code: "permission-denied" });
  await until("the API server to be ready", async () => (await api.ask("GET", "/readyz")).status === 200 || null);
  assert.equal(await api.metric(LISTINGS), caches, "listings of the API server's caches");
  await Promise.all([client.close(), root.close()]);
  return seen;
}

/** Runs `move` while `etcdctl lock` holds a lock. It must still do so when only its own renewals can have kept the lease. */
export async function holdingLock(trip: Trip, move: () => Promise<Seen>): Promise<Seen> {
  const name = `app/lock-${names}`;
  const command = [...trip.plane.etcdctlOf(switchUrls(trip.relays)), "--debug", "lock", `--ttl=${LOCK_SECONDS}`, name];
  const holder = startLogged(command, join(trip.folder, "lock.log"));
  const holders = async () => JSON.parse(await trip.plane.etcdctl(0, "get", name, "--prefix", "-w", "json")).kvs ?? null;
  const before = await until("the lock", holders);
  const result = await move();
  await pause(1.3 * LOCK_SECONDS * 1000);
  assert.deepEqual([holder.exitCode, await holders()], [null, before], `etcdctl has lost its lock; ${seenText(result)}`);
  await (holder.kill("SIGTERM") && ending(holder));
  return result;
}

export function seenText({ direct, api, caches }: Seen): string {
  const pauses = `writes paused ${secondsText(direct)} s, and ${secondsText(api)} s through the API server`;
  return `none of ${direct.count + api.count} writes lost, each event once, none of ${caches} caches listed again; ${pauses}`;
}

export function secondsText({ pauseMs }: Writes): string {
  return (pauseMs / 1000).toFixed(2);
}
