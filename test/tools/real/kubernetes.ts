/**
 * `npm run check -- kubernetes`: the real kube-apiserver on three store servers (docs/internals/testing.md). A step must never report more
 * than it has checked.
 */
import assert from "node:assert/strict";
import { ApiServer } from "../../support/api-server.ts";
import { freePorts } from "../../support/processes.ts";
import { eachOf, until } from "../../support/wait.ts";
import { runScenario, type Stage, versionOf } from "./scenario.ts";
import { eventually, type Store } from "./store.ts";

/** ConfigMaps go through the API server's cache. It is off for Secrets, so that their lists and watches reach the store. */
const KINDS = ["configmaps", "secrets"] as const;
const EVENT_TTL_SECONDS = 5;
const FLAGS = ["--watch-cache-sizes=secrets#0", "--etcd-compaction-interval=15s", `--event-ttl=${EVENT_TTL_SECONDS}s`];
/** Objects of each kind that a step creates. */
const OBJECTS = 500;
const PAGE_OBJECTS = 50;
const CLIENTS = 8;
const CONSISTENT_LISTS = 20;
const CONFLICT = 409;
const GONE = 410;

const objectOf = (name: string) => ({ metadata: { name }, data: { text: "abcd".repeat(256) } });
const namesOf = (prefix: string, length = OBJECTS) => Array.from({ length }, (_, at) => `${prefix}-${String(at).padStart(4, "0")}`);
const forEachKind = (work: (kind: string) => Promise<void>) => Promise.all(KINDS.map(work));

async function list(api: ApiServer, path: string): Promise<{ readonly names: readonly string[]; readonly next: string | undefined }> {
  const { items = [], metadata } = await api.call("GET", path);
  return { names: items.map((item) => item.metadata.name), next: metadata.continue };
}

/** Checks that a watch reports each of the objects exactly once, and nothing else. */
async function expectEvents(events: readonly string[], type: string, names: readonly string[]): Promise<void> {
  const isError = (event: string) => event.startsWith("ERROR");
  await until(`${names.length} events of type ${type}`, () => events.length >= names.length || events.some(isError) || null);
  assert.ifError(events.find(isError));
  assert.deepEqual(events.toSorted(), names.map((name) => `${type} ${name}`).sort());
}

async function create(api: ApiServer): Promise<string> {
  await forEachKind(async (kind) => {
    const events = await api.watch(kind);
    await eachOf(namesOf("first"), CLIENTS, async (name) => void (await api.call("POST", kind, objectOf(name))));
    await expectEvents(events, "ADDED", namesOf("first"));
  });
  return `${OBJECTS} ConfigMaps and ${OBJECTS} Secrets; watches saw each once`;
}

async function update(api: ApiServer): Promise<string> {
  await forEachKind(async (kind) => {
    const path = `${kind}/first-0000`;
    const old = await api.call("GET", path);
    const answers = await Promise.all(namesOf("by", CLIENTS).map((name) => api.ask("PUT", path, { ...old, data: { [name]: "" } })));
    assert.deepEqual(answers.map(({ status }) => status).sort(), [200, ...Array(CLIENTS - 1).fill(CONFLICT)]);
  });
  return `of ${CLIENTS} clients with the same version one wins, the others get ${CONFLICT}`;
}

async function listInPages(api: ApiServer): Promise<string> {
  await forEachKind(async (kind) => {
    const listed: string[] = [];
    for (let token: string | undefined = ""; token !== undefined;) {
      const { names, next } = await list(api, `${kind}?limit=${PAGE_OBJECTS}&continue=${token}`);
      assert.equal(names.length, PAGE_OBJECTS);
      listed.push(...names);
      token = next;
      await api.call("POST", kind, objectOf(`later-${listed.length}`));
    }
    assert.deepEqual(listed, namesOf("first"));
  });
  return `${OBJECTS / PAGE_OBJECTS} pages show one revision, despite writes between them`;
}

/** The Secret moves the store's revision past the last ConfigMap. Only a progress request can then tell the cache that it is current. */
async function listConsistently(api: ApiServer, store: Store): Promise<string> {
  const fromCache = () => api.metric("apiserver_watch_cache_consistent_read_total", '"configmaps"', 'fallback="false"', 'success="true"');
  const before = await fromCache();
  for (const name of namesOf("fresh", CONSISTENT_LISTS)) {
    await api.call("POST", "configmaps", objectOf(name));
    await api.call("POST", "secrets", objectOf(name));
    assert.ok((await list(api, "configmaps")).names.includes(name), `the list has ${name}`);
  }
  const cached = (await fromCache()) - before;
  if (store.servers.kind === "Synod") {
    assert.equal(cached, CONSISTENT_LISTS, "lists from the cache"); // Kubernetes does not trust the progress of older etcd versions.
  }
  return `${CONSISTENT_LISTS} had the latest write, ${cached} came from the cache`;
}

async function expireEvent(api: ApiServer, store: Store): Promise<string> {
  const startedAt = performance.now();
  await api.call("POST", "events", { metadata: { name: "brief" }, involvedObject: { namespace: "default" } });
  const events = await api.watch("events");
  assert.ok((await store.pair("/registry/events/default/brief"))?.lease, "the Event has a lease");
  await expectEvents(events, "DELETED", ["brief"]);
  assert.ok(performance.now() - startedAt >= EVENT_TTL_SECONDS * 1000, "the Event did not expire early");
  return `its lease of ${EVENT_TTL_SECONDS} s deleted it, and a watch saw that`;
}

async function killCoordinator(api: ApiServer, store: Store): Promise<string> {
  const coordinator = await store.servers.leader();
  let [created, repeated, slowestMs] = [0, 0, 0];
  await forEachKind(async (kind) => {
    const events = await api.watch(kind);
    await eachOf(namesOf("second"), CLIENTS, async (name) => {
      const startedAt = performance.now();
      let tries = 0;
      await until(`${kind}/${name} to be created`, async () => {
        const { status } = await api.ask("POST", kind, objectOf(name));
        tries++;
        return status === 201 || (status === CONFLICT && tries > 1) || null; // A try that failed may have been applied.
      });
      repeated += tries - 1;
      slowestMs = Math.max(slowestMs, performance.now() - startedAt);
      if (++created === OBJECTS) {
        await store.stop("SIGKILL", coordinator);
      }
    });
    await expectEvents(events, "ADDED", namesOf("second"));
    const { names } = await list(api, kind);
    assert.deepEqual(names.slice(-OBJECTS), namesOf("second"));
  });
  return `${created} creates, ${repeated} repeated, the slowest ${(slowestMs / 1000).toFixed(1)} s; watches saw each once`;
}

async function deleteAll(api: ApiServer): Promise<string> {
  let deleted = 0;
  await forEachKind(async (kind) => {
    const [{ names }, events] = await Promise.all([list(api, kind), api.watch(kind)]);
    await eachOf(names, CLIENTS, async (name) => void (await api.call("DELETE", `${kind}/${name}`)));
    await expectEvents(events, "DELETED", names);
    assert.deepEqual((await list(api, kind)).names, []);
    deleted += names.length;
  });
  return `${deleted} objects; watches saw each once`;
}

async function awaitCompaction(api: ApiServer): Promise<string> {
  const { resourceVersion } = (await api.call("GET", "secrets?limit=1")).metadata;
  const ask = (query: string) => api.ask("GET", `secrets?resourceVersion=${resourceVersion}&${query}`);
  // A watch begins after its revision, so the compaction has to pass the next one too.
  await api.call("POST", "secrets", objectOf("last"));
  await api.call("DELETE", "secrets/last");
  await eventually("a compaction", async () => (await ask("limit=1&resourceVersionMatch=Exact")).status === GONE || null);
  await until("a watch to be refused", async () => (await ask("watch=1&timeoutSeconds=1")).text.includes(`"code":${GONE}`) || null);
  return `a list and a watch of an old revision get ${GONE}`;
}

/** Reports the store's errors, except those that the steps ask for: broken connections and the compacted revision. */
async function readLog(api: ApiServer): Promise<string> {
  const errors = api.log.match(/etcdserver: [\w :,]+|code = (?!Unavailable|Canceled|OutOfRange)\w+.*|watch chan error.*/g) ?? [];
  const unexpected = errors.filter((error) => !/has been compacted/.test(error));
  return unexpected.length === 0
    ? "no unexpected error from the store"
    : `${unexpected.length} errors: ${[...new Set(unexpected)].join("; ")}`;
}

async function play({ store, folder, step }: Stage): Promise<void> {
  const [port = 0] = await freePorts(1);
  const api = new ApiServer(folder, port);
  const servers = `--etcd-servers=${store.servers.endpoints.map((address) => `http://${address}`).join()}`;
  await step("start the API server", () => api.start([servers, ...FLAGS]).then(() => "ready"));
  await step("create", () => create(api));
  await step("update", () => update(api));
  await step("list in pages", () => listInPages(api));
  await step("consistent lists", () => listConsistently(api, store));
  await step("an Event expires", () => expireEvent(api, store));
  await step("kill -9 of the coordinator", () => killCoordinator(api, store));
  await step("start it again", () => store.start().then(() => "three servers answer"));
  await step("delete", () => deleteAll(api));
  await step("wait for a compaction", () => awaitCompaction(api));
  await step("read the API server's log", () => readLog(api));
}

const version = versionOf("kube-apiserver", "install it from kubernetes.io or conda-forge (kubernetes-server), and add it to PATH");
await runScenario({ name: "kubernetes", versions: `kube-apiserver ${version}`, play });
