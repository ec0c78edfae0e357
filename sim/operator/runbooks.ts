/** The runbooks of docs/operate/, step by step. Each ends when the probes say so, and the next may begin at once. */

import { AlarmRequest_AlarmAction as Action, AlarmType, Cluster, Maintenance, type Member } from "../../src/api/gen/etcd/rpc_pb.ts";
import { concatBytes } from "../../src/base/bytes.ts";
import { nextChance, nextInt, splitPrng } from "../../src/base/prng.ts";
import { GRPC_STATUS } from "../../src/grpc/terms/status.ts";
import type { Address } from "../../src/paxos/terms/ids.ts";
import { revisionOf } from "../api/client.ts";
import { MICROS_A_MILLI } from "../engine/engine.ts";
import { Violation } from "../observer.ts";
import { type Bench, recoverOnBench, restoreOnBench } from "../recovery/workbench.ts";
import type { Fault } from "../scenario/faults.ts";
import { OPERATOR_MEMBERS } from "../scenario/operator.ts";
import { pick, range, shuffled } from "../scenario/random.ts";
import type { Runbook } from "../scenario/scenario.ts";
import { fence } from "./fence.ts";
import type { Flags, Site } from "./site.ts";
import { KEYS } from "./visitors.ts";

/** The time between two commands that are typed by hand. */
const TYPING_MS = 1500;
/** The longest time that correcting a restore takes. */
const CORRECTION_MS = 15_000;
/** The decided slot is on disk within a second (PROTOCOL §5.6). */
const ON_DISK_MS = 2000;
const UNPLUGGED_MS = 4000;
/** How long the operator takes to notice a wrong secret or list. */
const MISTAKE_MS = 5000;
const SNAPSHOT_MS = 10_000;
const BUMP = 1_000_000_000;

type Snapshot = { readonly file: Uint8Array; readonly revision: number };

export const RUNBOOK: Readonly<Record<Runbook, (site: Site) => Promise<void>>> = { wipe, replace, move, restore, force, alarm, fence };

/** Starts the founders. Sometimes one loses its directory before the last has started. */
export async function found(site: Site): Promise<void> {
  const founders = range(site.scenario.servers);
  for (const index of founders) {
    site.flags.set(index, { replicas: founders.map((one) => site.addressOf(one)), join: [] });
    site.visitors.directories.set(index, { revision: 1 });
  }
  const [late, again, ...others] = shuffled(site.prng, founders);
  if (late !== undefined && again !== undefined && others.length > 0 && site.plan.beginMs === 0 && nextChance(site.prng, 0.5)) {
    await startInTurn(site, [again, ...others]);
    site.say(`n${again + 1} is emptied before the cluster has formed`, "initial member emptied");
    await site.stop(again);
    site.setDirectory(again);
    await startInTurn(site, [late, again]);
  }
  await startAll(site);
}

/** Adds members one by one: with `join` alone, after `member add`, or as a learner. */
export async function grow(site: Site): Promise<void> {
  for (const index of site.spares.slice(0, Math.max(0, OPERATOR_MEMBERS - site.members.length))) {
    await add(site, index, pick(site.prng, ["join", "member add", "learner"]));
    site.say(`the cluster has grown to ${site.members.length}`, "grow");
  }
}

/** Each member in turn loses its directory, and starts with its old flags. */
async function wipe(site: Site): Promise<void> {
  for (const index of shuffled(site.prng, site.members)) {
    await site.awaitSafety();
    await site.stop(index);
    await startWithOtherToken(site, index);
    const isFirst = site.listsOnlyItself(index);
    site.say(`n${index + 1} starts on an empty directory, with its old flags`, isFirst ? "first member wiped" : undefined);
    if (isFirst && nextChance(site.prng, 0.4)) {
      unplug(site, index);
    }
    const machine = site.cluster.machine(index);
    machine.hasOtherSecret = isFirst && nextChance(site.prng, 0.5);
    site.reset(index);
    if (machine.hasOtherSecret) {
      site.say(`n${index + 1} has lost its secret too, and gets it back later`, "secret lost");
      await site.sleep(MISTAKE_MS);
      machine.hasOtherSecret = false;
    }
    await site.awaitReady(index);
  }
}

/** Sometimes a stopped founder starts empty, with its old list and another token. It must stay out, whatever the faults. */
async function startWithOtherToken(site: Site, index: number): Promise<void> {
  const flags = site.flags.get(index);
  if (flags === undefined || flags.replicas.length < 2 || !nextChance(site.prng, 0.3)) {
    return;
  }
  site.say(`n${index + 1} starts on an empty directory, with another token`, "other token started");
  site.setDirectory(index);
  site.flags.set(index, { ...flags, clusterToken: "staging" });
  site.start(index);
  site.flags.set(index, flags);
  await site.sleep(MISTAKE_MS);
  if (site.cluster.census.identityOf(index) !== 0) {
    throw new Violation("one store", `n${index + 1} has joined a cluster that has another token`);
  }
  await site.stop(index);
}

/** Each member in turn is removed, dead or alive, and added again. */
async function replace(site: Site): Promise<void> {
  for (const index of shuffled(site.prng, site.members)) {
    await site.awaitSafety();
    site.say(`n${index + 1} is removed`);
    if (nextChance(site.prng, 0.5)) {
      await site.stop(index);
      site.setDirectory(index);
    }
    const flags = site.flags.get(index);
    site.removed.add(index);
    site.flags.delete(index);
    site.visitors.directories.delete(index);
    await untilListed(site, index, `n${index + 1} is removed`, (member) =>
      member === undefined ? null : site.call(Cluster.method.memberRemove, { ID: member.ID }),
    );
    await site.stop(index);
    if (flags !== undefined && flags.replicas.length > 1 && nextChance(site.prng, 0.5)) {
      await startUnlisted(site, index, flags);
    }
    await add(site, index, "member add");
  }
}

/** A removed founder starts empty with its old list. It must stay out, unless a fault keeps a member from learning of the removal. */
async function startUnlisted(site: Site, index: number, flags: Flags): Promise<void> {
  const from = site.now;
  await site.sleep(TYPING_MS);
  if (!site.isCalm(from, MISTAKE_MS)) {
    return;
  }
  site.say(`n${index + 1} is no member, and starts with a list of initial members`, "unlisted server started");
  site.cluster.machine(index).disk.wipe();
  site.flags.set(index, flags);
  site.start(index);
  site.flags.delete(index);
  await site.sleep(MISTAKE_MS);
  if (site.cluster.census.identityOf(index) !== 0) {
    throw new Violation("one store", `n${index + 1} has joined a cluster that does not list it, although it has no \`join\``);
  }
  await site.stop(index);
}

/** `member update`, and the directory and the settings go to a spare machine. All lists follow. */
async function move(site: Site): Promise<void> {
  const from = pick(site.prng, site.members);
  const [to] = site.spares;
  if (to === undefined) {
    return;
  }
  await site.awaitSafety();
  site.say(`n${from + 1} moves to the address of n${to + 1}`);
  if (nextChance(site.prng, 0.5)) {
    await site.stop(from);
  }
  const { directories } = site.visitors;
  const revision = directories.get(from)?.revision;
  directories.delete(from);
  await untilListed(site, from, `n${from + 1} has its new address`, (member) =>
    member === undefined ? null : site.call(Cluster.method.memberUpdate, { ID: member.ID, peerURLs: [urlOf(site, to)] }, from),
  );
  await site.stop(from);
  site.setDirectory(to, site.filesOf(from), revision);
  const moved = (list: readonly Address[]) => list.map((address) => (address === site.addressOf(from) ? site.addressOf(to) : address));
  for (const [index, flags] of [...site.flags]) {
    site.flags.set(index === from ? to : index, { ...flags, replicas: moved(flags.replicas), join: moved(flags.join) });
  }
  site.flags.delete(from);
  site.cluster.machine(to).rootPasswordHash = site.cluster.machine(from).rootPasswordHash;
  site.start(to);
  await site.awaitReady(to);
}

/** `snapshot save`, and later a restore on one member or all. Sometimes one gets another bump at first, and two are restored again. */
async function restore(site: Site): Promise<void> {
  const { prng, members } = site;
  const snapshot = await saveSnapshot(site);
  await site.sleep(nextInt(prng, 0, TYPING_MS));
  const corrected = nextChance(prng, 0.5) ? shuffled(prng, members) : [];
  const bump = pick(prng, [0, BUMP, undefined]);
  if (corrected.length === 0 && nextChance(prng, 0.5)) {
    await restoreOne(site, snapshot, bump);
  } else {
    await restoreAll(site, snapshot, bump, corrected);
  }
}

/** `synod restore` on one member, which starts alone. The others are added with empty directories. */
async function restoreOne(site: Site, snapshot: Snapshot, bump: number | undefined): Promise<void> {
  const index = pick(site.prng, site.members);
  const address = site.addressOf(index);
  await stopAll(site);
  site.say(`only n${index + 1} is restored`, "one member restored");
  keepOnly(site, index);
  site.flags.set(index, { replicas: [address], join: [] });
  await restoreAll(site, snapshot, bump);
  await grow(site);
}

/** The other members' machines become spares. */
function keepOnly(site: Site, index: number): void {
  for (const other of site.members.filter((one) => one !== index)) {
    site.flags.delete(other);
    site.visitors.directories.delete(other);
  }
}

/** Without a bump, revisions must go on above all that anybody was told. */
export async function restoreAll(
  site: Site,
  { file, revision }: Snapshot,
  bump?: number,
  [wrong, again]: readonly number[] = [],
): Promise<void> {
  const { members } = site;
  const restoreOn = async (index: number, by: number | undefined): Promise<void> => {
    const founders = members.length > 1 ? members.map((one) => site.addressOf(one)) : undefined;
    const { segmentBytes } = site.scenario.settings;
    const task = { file, members: founders, revisions: by ?? "clock", address: site.addressOf(index), segmentBytes } as const;
    site.setDirectory(index, await restoreOnBench(benchOf(site), task));
  };
  const otherBump = bump === undefined ? 0 : bump + 1;
  await stopAll(site);
  site.say(`every member is restored to revision ${revision}, with ${bump === undefined ? "no bump" : `a bump of ${bump}`}`);
  const { history } = site.visitors;
  history.beginEra({ kept: revision, revision: bump === undefined ? history.revision + 1 : revision + bump });
  for (const index of members) {
    await restoreOn(index, index === wrong ? otherBump : bump);
  }
  if (wrong !== undefined && again !== undefined) {
    // A founder that cannot see the others stop may name a disk that is gone, and a restored one never joins.
    await site.until("no fault is due", async () => (site.isCalm(site.now, CORRECTION_MS) ? null : "faults"));
    await startInTurn(site, members);
    site.say(`n${wrong + 1} got another bump, so it is restored again, and n${again + 1} too`, "restore corrected");
    for (const index of [wrong, again]) {
      await site.stop(index);
      await restoreOn(index, bump);
    }
    await site.sleep(TYPING_MS);
    await startInTurn(site, [wrong, again]);
  }
  await startAll(site);
}

/** One member becomes a cluster of its own, and the others are added with empty directories. */
async function force(site: Site): Promise<void> {
  const { history } = site.visitors;
  const index = pick(site.prng, site.members);
  const from = site.now;
  const shown = await site.finish(site.visitors.get(index, KEYS[0], false));
  await site.sleep(ON_DISK_MS);
  const kept = site.isCalm(from, 0) ? (shown ?? 0) : 0;
  await stopAll(site);
  site.say(`a new cluster is forced on n${index + 1}`);
  const { segmentBytes } = site.scenario.settings;
  const task = { from: new Map([["/old", site.filesOf(index)]]), address: site.addressOf(index), segmentBytes, isAlone: true };
  const result = await recoverOnBench(benchOf(site), task);
  if (result.kind === "refused") {
    throw new Violation("runbook", `no new cluster can be forced on n${index + 1}: ${result.text}`);
  }
  history.beginEra({ kept, revision: history.revision + 1 });
  keepOnly(site, index);
  site.setDirectory(index, result.files);
  await startAll(site);
  await grow(site);
}

/** NOSPACE is raised by hand and disarmed. Puts and `/health` must fail in between, and puts must work afterwards. */
async function alarm(site: Site): Promise<void> {
  const { visitors, prng, members } = site;
  const put = () => site.finish(visitors.put(pick(prng, members), KEYS[0]));
  /** Whether a call without an answer may still take effect. */
  let isInDoubt = false;
  const set = async (action: Action): Promise<string | null> => {
    const result = await site.call(Maintenance.method.alarm, { action, memberID: 1n, alarm: AlarmType.NOSPACE });
    isInDoubt ||= !result.ok && result.outcome === "unknown";
    return result.ok ? (result.response.alarms.length > 0 ? null : "no alarm was changed") : result.text;
  };
  site.say("the alarm NOSPACE is raised");
  await site.until("the alarm is raised", () => set(Action.ACTIVATE));
  if ((await put()).ok) {
    throw new Violation("alarm", "a put is acknowledged after NOSPACE was raised");
  }
  const index = pick(prng, members);
  const hasRead = (await site.finish(visitors.get(index, KEYS[0], false))) !== null;
  const { server } = site.cluster.machine(index);
  if (hasRead && (await site.finish(visitors.probe(index, "/health"))) === null && server === site.cluster.server(index)) {
    throw new Violation("probe", `/health passes on n${index + 1} after NOSPACE was raised`);
  }
  site.say("the alarm is disarmed");
  await site.until("puts work again", async () => {
    const isDisarmed = (await set(Action.DEACTIVATE)) === null;
    const result = await put();
    if (!result.ok && result.status === GRPC_STATUS.RESOURCE_EXHAUSTED && isDisarmed && !isInDoubt) {
      throw new Violation("alarm", `a put is refused after NOSPACE was disarmed: ${result.text}`);
    }
    return result.ok ? null : result.text;
  });
  site.excluded = isInDoubt ? ["NOSPACE"] : [];
}

async function add(site: Site, index: number, how: "join" | "member add" | "learner"): Promise<void> {
  const isLearner = how === "learner";
  site.say(`n${index + 1} is added (${how})`, isLearner ? "learner added" : undefined);
  if (how !== "join") {
    await untilListed(site, index, `n${index + 1} is added`, (member) =>
      member === undefined ? site.call(Cluster.method.memberAdd, { peerURLs: [urlOf(site, index)], isLearner }) : null,
    );
  }
  const { directories, history } = site.visitors;
  const { revision } = history;
  const join = site.members.map((one) => site.addressOf(one));
  site.flags.set(index, { replicas: [site.addressOf(index)], join, onlyJoins: how !== "join" });
  site.setDirectory(index);
  directories.set(index, { revision, isLearner });
  site.start(index);
  if (isLearner) {
    await untilListed(site, index, `n${index + 1} is promoted`, (member) =>
      member?.isLearner === true ? site.call(Cluster.method.memberPromote, { ID: member.ID }, index) : null,
    );
    directories.set(index, { revision });
  }
  await site.awaitReady(index);
}

/** Lists the members, and calls `change` with the one at this machine's address, until it has nothing left to do and returns null. */
function untilListed(
  site: Site,
  index: number,
  goal: string,
  change: (member: Member | undefined) => Promise<{ readonly ok: true } | { readonly ok: false; readonly text: string }> | null,
): Promise<void> {
  return site.until(goal, async () => {
    const list = await site.call(Cluster.method.memberList, { linearizable: true }, index);
    if (!list.ok) {
      return list.text;
    }
    const result = await change(list.response.members.find(({ peerURLs }) => peerURLs.includes(urlOf(site, index))));
    return result === null ? null : result.ok ? "the list has not changed" : result.text;
  });
}

export async function saveSnapshot(site: Site): Promise<Snapshot> {
  let blobs: Uint8Array[] = [];
  let revision = 0;
  const save = (resolve: (obstacle: string | null) => void): void => {
    blobs = [];
    const stream = site.api.open(pick(site.prng, site.members), Maintenance.method.snapshot, {
      deadlineMs: SNAPSHOT_MS,
      onMessage: (response) => {
        blobs.push(response.blob);
        revision = revisionOf(response);
      },
      onEnd: (failure) => resolve(failure?.text ?? null),
    });
    stream.send({});
  };
  await site.until("a snapshot is saved", () => site.finish(new Promise(save)));
  return { file: concatBytes(blobs), revision };
}

async function startInTurn(site: Site, machines: readonly number[]): Promise<void> {
  for (const index of machines) {
    site.start(index);
    await site.sleep(TYPING_MS);
  }
}

/** Starts the members that do not run yet, and waits for the probes of all. */
async function startAll(site: Site): Promise<void> {
  for (const index of site.members) {
    site.start(index);
  }
  for (const index of site.members) {
    await site.awaitReady(index);
  }
  await site.read(pick(site.prng, site.members), KEYS[0]); // so the cluster's id is known before a second store can show another
}

async function stopAll(site: Site): Promise<void> {
  for (const index of shuffled(site.prng, site.members)) {
    await site.stop(index);
  }
}

/** The machine comes up before its network does. */
function unplug(site: Site, index: number): void {
  const { network, engine, machines, monitor } = site.cluster;
  const groups = [[index], range(machines.length).filter((other) => other !== index)];
  const fault: Fault = { kind: "split", at: Math.floor(site.now / MICROS_A_MILLI), forMs: UNPLUGGED_MS, groups };
  site.disturbances.add(fault);
  monitor.tell((observer) => observer.fault?.(engine.now, fault, "begins"));
  const end = network.begin(fault);
  engine.after(UNPLUGGED_MS * MICROS_A_MILLI, () => {
    monitor.tell((observer) => observer.fault?.(engine.now, fault, "ends"));
    end();
  });
}

function urlOf(site: Site, index: number): string {
  return `http://${site.addressOf(index)}`;
}

function benchOf({ cluster: { engine, tally }, prng }: Site): Bench {
  return { engine, tally, prng: splitPrng(prng) };
}
