/**
 * The exact mirror. A store that is restored from a snapshot, and then gets each later revision as one transaction, has the source's
 * revisions. This file has the steps of a move in their order, and what runs beside them.
 */

import { counted } from "../base/quantities.ts";
import { hasCode } from "../client/checks.ts";
import { linkedTo, NEVER, within } from "../client/waiting.ts";
import { KV, Maintenance } from "../client/wire/etcd.ts";
import { checkAlarms, checkApart, checkAtFence, checkTargetRevision, compareKeys, pinUsers } from "./checks.ts";
import { Feed } from "./feed.ts";
import { Handover } from "./handover.ts";
import { revisionOf } from "./inventory.ts";
import { Leases, type LeaseTimes, readLeases } from "./leases.ts";
import { Lookout } from "./lookout.ts";
import { CHECK_MS, every, type Mirror, pause, until } from "./mirror.ts";
import type { Ports, StorePort } from "./ports.ts";
import { Side } from "./side.ts";
import { standingOf, statusLine } from "./status.ts";
import { LATER_REMEDIES, REMEDIES, stop } from "./stops.ts";
import { Writer } from "./writer.ts";

const REPORT_MS = 5000;
/** In revisions. */
const LONG_BACKLOG = 1000;
const RISES_TO_WARN = 3;

/** Runs work beside the move. Its failure ends the mirror. */
type Beside = (work: Promise<unknown>) => void;

type End = { readonly leases: Leases; readonly lookout: Lookout };

/** Resolves when the target has all of the fenced source, and the old servers have stopped and stayed down. Otherwise it rejects with a stop. */
export async function mirrorExactly(options: Omit<Mirror, "source" | "target" | "successor"> & Ports): Promise<void> {
  const ending = linkedTo(options.signal);
  const [{ signal }, { clock }] = [ending, options];
  const say = (line: string): void => (signal.aborted ? undefined : options.say(line));
  const note = (line: string): void => (signal.aborted ? undefined : options.note(line));
  // New servers may take the old addresses over, so all that asks the source ends with it.
  const leaving = linkedTo(signal);
  const source = new Side("source", options.source, { clock, signal: leaving.signal, note });
  const sideOf = (port: StorePort): Side => new Side("target", port, { clock, signal, note });
  const mirror = { ...options, signal, say, note, source, target: sideOf(options.target), successor: sideOf(options.successor) };
  const beside: Beside = (work) => void work.catch((error: unknown) => error === leaving.signal.reason || ending.abort(error));
  try {
    const moved = move(mirror, beside).then((end) => {
      leaving.abort();
      return release(mirror, end, beside);
    });
    await within(moved, { endsAt: NEVER, signal }, "the move");
  } catch (error) {
    const { interrupted: hint } = options.status.hasSourceStopped ? LATER_REMEDIES : REMEDIES;
    throw error === options.signal.reason ? stop("interrupted", standingOf(options.status)).with({ hint }) : error;
  } finally {
    ending.abort();
  }
}

/** Resolves when the old servers have stopped. */
async function move(mirror: Mirror, beside: Beside): Promise<End> {
  const { source, target, status, say } = mirror;
  const shared = target.caller.endpoints.find((address) => source.caller.endpoints.includes(address));
  if (shared !== undefined) {
    throw stop("same-store", `${shared} is given for both stores`);
  }
  // Without a source it fails at once. Started again after the switch, it would otherwise keep the locks of dead clients alive.
  await revisionOf(source.caller, "");
  const [leases, handover] = [new Leases(mirror), new Handover(mirror)];
  await checkAlarms(mirror);
  beside(leases.keepAlive());
  await leases.adopt();
  await checkApart(mirror);
  const targetId = (await target.read(Maintenance.status, {})).header.clusterId;
  const feed = new Feed(mirror, await compareAtStart(mirror));
  beside(feed.run());
  const checkUsers = await pinUsers(mirror);
  await handover.findServers();
  // A long comparison leaves a long backlog, and the operator fences when the report shows a short one.
  const latest = await source.revision();
  status.sourceRevision = Math.max(status.sourceRevision, latest);
  beside(handover.watchFence());
  beside(every(CHECK_MS, mirror, () => checkUsers(source)));
  beside(every(CHECK_MS, mirror, () => Promise.all([checkTargetRevision(mirror), status.isIdentical || checkUsers(target)])));
  for (const chore of [report, compareAgain, compact]) {
    beside(chore(mirror));
  }

  const fence = await follow(mirror, new Writer(mirror, feed, leases), leases, beside);
  const matched = readLeases(source).then((wanted) => leases.match(wanted, true));
  await Promise.all([matched, handover.findServers(), checkAlarms(mirror), checkUsers(source), checkUsers(target)]);
  await Promise.all([checkAtFence(mirror, fence), handover.checkFence()]);
  leases.throwIfLapsed();
  [status.isIdentical, source.isLeaving] = [true, true];
  say(`Identical at ${fence}: stop the old servers`);

  const servers = await handover.awaitEnd(fence, feed, leases);
  status.hasSourceStopped = true;
  return { leases, lookout: new Lookout(mirror, servers, targetId) };
}

/** Tells when to switch, and then keeps the leases alive until a service manager would have restarted the old servers. */
async function release(mirror: Mirror, { leases, lookout }: End, beside: Beside): Promise<void> {
  const { status, pace, say, note } = mirror;
  const fence = status.revision;
  beside(lookout.run());
  // The renewals come last: leases may run out while any call waits for the target.
  const isWritten = (await checkTargetRevision(mirror)) > fence;
  await leases.renewAll();
  await until(mirror, async () => !(await lookout.isAnyOpen()) && leases.areLive());
  if (isWritten) {
    note(`Warning: clients have written to the target already, after revision ${fence}`);
  }
  const inTime = (): string => (status.shortestLeaseSeconds === undefined ? "" : ` within ${status.shortestLeaseSeconds} s`);
  say(`The old servers have stopped at revision ${fence}: switch the clients${inTime()}`);

  await until(mirror, () => lookout.isQuietFor(pace.restartMs));
  await Promise.race([leases.renewAll(), until(mirror, () => lookout.isTakenOver)]);
  await until(mirror, () => (leases.areLive() || lookout.isTakenOver) && lookout.isQuietFor(pace.restartMs));
  say(`The old servers have stayed down for ${pace.restartMs / 1000} s: if you have not yet, switch the clients${inTime()}`);
}

/** Sets the revision from which the mirror goes on, and gives the source's cluster id. */
async function compareAtStart(mirror: Mirror): Promise<string> {
  const { source, target, status, say } = mirror;
  const revision = await target.revision();
  const now = await source.atOneServer((server) => server.read());
  if (revision > now.revision) {
    throw stop("not-a-copy", `the target is at revision ${revision}, and the source only at ${now.revision}`);
  }
  const keys = await compareKeys(mirror, revision, false);
  if (keys === undefined) {
    throw stop("compacted", `the target is at revision ${revision}, which the source no longer has`);
  }
  [status.revision, status.sourceRevision] = [revision, now.revision];
  say(`Both stores have the same ${counted(keys, "key")} at revision ${revision}`);
  return now.clusterId;
}

/** Writes until the target has reached the fence, and gives its revision. Leases are matched between two writes. */
async function follow(mirror: Mirror, writer: Writer, leases: Leases, beside: Beside): Promise<number> {
  const { source, status, pace, say } = mirror;
  let listed: { readonly times: LeaseTimes; readonly revision: number } | undefined;
  const list = async (afterMs: number): Promise<void> => {
    await pause(afterMs, mirror);
    listed = { times: await readLeases(source), revision: await source.revision() };
  };
  beside(list(0));
  for (let hasCaughtUp = false; !(writer.isSettled && status.revision === status.fence); await writer.step()) {
    if (listed !== undefined && writer.isSettled && status.revision >= listed.revision) {
      await leases.match(listed.times, false);
      listed = undefined;
      beside(list(pace.matchLeasesMs));
      if (!hasCaughtUp) {
        hasCaughtUp = true;
        say("Following the source: fence it when the backlog is short");
      }
    }
  }
  return status.revision;
}

async function report(mirror: Mirror): Promise<void> {
  const { status, say, note } = mirror;
  let [last, backlog, rises] = ["", 0, 0];
  for (; status.fence === undefined || status.revision < status.fence; await pause(REPORT_MS, mirror)) {
    if (statusLine(status) !== last) {
      last = statusLine(status);
      say(last);
    }
    const now = status.sourceRevision - status.revision;
    [backlog, rises] = [now, now > Math.max(backlog, LONG_BACKLOG) ? rises + 1 : 0];
    if (rises === RISES_TO_WARN) {
      note("Warning: the backlog grows, and a fence would pause writes until it is gone. Wait for a time with fewer writes.");
    }
  }
}

function compareAgain(mirror: Mirror): Promise<never> {
  const { status, pace, say, note } = mirror;
  return every(pace.compareMs, mirror, async () => {
    if (status.fence === undefined) {
      const { revision } = status;
      const keys = await compareKeys(mirror, revision, true);
      if (keys === undefined) {
        note(`Warning: revision ${revision} was compacted before all its keys were compared`);
      } else {
        say(`Both stores have the same ${counted(keys, "key")} at revision ${revision}`);
      }
    }
  });
}

/** Compactions make no events, and the program that compacts the source does not know the target. */
function compact(mirror: Mirror): Promise<never> {
  const { target, status, pace } = mirror;
  let { revision } = status;
  return every(pace.historyMs, mirror, async () => {
    if (status.fence === undefined) {
      await target.insist((caller) =>
        caller.writeIdempotent(KV.compact, { revision }).catch((error: unknown) => hasCode(error, "compacted") || Promise.reject(error)),
      );
    }
    revision = status.revision;
  });
}
