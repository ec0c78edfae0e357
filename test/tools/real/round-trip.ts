/**
 * `npm run check -- round-trip`: the store of a running kube-apiserver moves from three etcd servers to three of Synod and back, under
 * kubeadm's flags and certificates. It does so in place (docs/etcd/migration.md), and then by a mirror (docs/etcd/mirror.md).
 */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { parse } from "yaml";
import { flagsOf } from "../../support/flags.ts";
import { ROOT } from "../../support/processes.ts";
import { eachOf, until } from "../../support/wait.ts";
import { NODES, type Programs } from "./control-plane.ts";
import { moveByMirror, moveInPlace } from "./moves.ts";
import { runTrip, step, type Trip } from "./trip.ts";
import { amidWrites, holdingLock, seenText } from "./witnesses.ts";

const KINDS = ["configmaps", "secrets"] as const;
/** Objects of each kind that are created on each store. */
const OBJECTS = 50;
const CLIENTS = 8;
const WRITES_A_SECOND = 50;

const MOVES = {
  migrate: (trip: Trip, to: Programs) => amidWrites(trip, WRITES_A_SECOND, () => moveInPlace(trip, to)),
  "mirror, with a lock held,": (trip: Trip, to: Programs) =>
    holdingLock(trip, () => amidWrites(trip, WRITES_A_SECOND, () => moveByMirror(trip, to))),
};

/** Creates objects, changes one and deletes another. Adds the events of the Secrets to `events`. */
async function write({ api }: Trip, prefix: string, events: string[]): Promise<string> {
  const names = Array.from({ length: OBJECTS }, (_, at) => `${prefix}-${at}`);
  for (const kind of KINDS) {
    await eachOf(
      names,
      CLIENTS,
      async (name) => void (await api.call("POST", kind, { metadata: { name }, data: { a: "abcd".repeat(256) } })),
    );
    await api.call("PUT", `${kind}/${prefix}-0`, { metadata: { name: `${prefix}-0` }, data: { b: "" } });
    await api.call("DELETE", `${kind}/${prefix}-1`);
  }
  await api.call("POST", "events", { metadata: { name: prefix }, involvedObject: { namespace: "default" } });
  events.push(...names.map((name) => `ADDED ${name}`), `MODIFIED ${prefix}-0`, `DELETED ${prefix}-1`);
  return `${OBJECTS} ConfigMaps, ${OBJECTS} Secrets, updates, deletes, and an Event with a lease`;
}

/** Every pair of a revision, with its revisions, version and lease. */
async function pairsOf(
  { plane }: Trip,
  node: number,
  revision = 0,
): Promise<{ readonly revision: number; readonly lines: readonly string[] }> {
  const lines = (await plane.etcdctl(node, "get", "", "--prefix", `--rev=${revision}`, "-w", "fields")).split("\n");
  const header = /^"(ClusterID|MemberID|Revision|RaftTerm)"/;
  const now = Number(lines.find((line) => line.startsWith('"Revision"'))?.split(" ")[2]);
  return { revision: now, lines: lines.filter((line) => !header.test(line)) };
}

async function compare(trip: Trip, before: Awaited<ReturnType<typeof pairsOf>>): Promise<string> {
  assert.equal((await trip.plane.etcdctl(0, "member", "list")).match(/, started,/g)?.length, 3, "members of the one cluster");
  for (const node of NODES) {
    assert.deepEqual((await pairsOf(trip, node, before.revision)).lines, before.lines);
  }
  const keys = before.lines.filter((line) => line.startsWith('"Key"')).length;
  return `${keys} keys at revision ${before.revision} have their values, revisions, versions and leases, on each node`;
}

async function upgrade({ plane }: Trip, synod: Programs): Promise<string> {
  const page = readFileSync(join(ROOT, "docs/etcd/migration.md"), "utf8").replaceAll("YOUR_REGISTRY", "registry.example");
  await plane.upgrade(synod, parse(/```yaml\n(.*?)```/s.exec(page)?.[1] ?? "").etcd.local);
  for (const node of [0, 1, 2]) {
    assert.equal((await plane.etcdctl(node, "member", "list")).match(/, started,/g)?.length, 3);
  }
  return "with the configuration of the manual and new certificates, the three are still one cluster";
}

async function resumeWatch({ api }: Trip, since: string, expected: readonly string[]): Promise<string> {
  const events = await api.watch("secrets", since);
  await until(`${expected.length} events`, () => events.length >= expected.length || events.some((one) => /^ERROR/.test(one)) || null);
  assert.deepEqual(events.toSorted(), expected.toSorted());
  return `from the old store's resourceVersion ${since}, it saw each of ${events.length} changes once`;
}

async function play(trip: Trip): Promise<void> {
  for (const [title, move] of Object.entries(MOVES)) {
    for (const to of [trip.synod, trip.etcd]) {
      const since = (await trip.api.call("GET", "secrets")).metadata.resourceVersion;
      const expected: string[] = [];
      await write(trip, `before-${since}`, expected);
      const before = await pairsOf(trip, 0);
      await step(`${title} to ${to.name}`, async () => seenText(await move(trip, to)));
      await step("compare the stores", () => compare(trip, before));
      if (move === MOVES.migrate && to === trip.synod) {
        await step("upgrade as kubeadm does", () => upgrade(trip, to));
      }
      await step(`write on ${to.name}`, () => write(trip, `after-${since}`, expected));
      await step("resume a watch", () => resumeWatch(trip, since, expected));
    }
  }
}

const { keep } = flagsOf(() => parseArgs({ options: { keep: { type: "boolean" } } }).values, "npm run check -- round-trip [--keep]");
await runTrip(keep === true, play);
