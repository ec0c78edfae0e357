import { seedPrng } from "../../base/prng.ts";
import { blockedSentence, createReplica, longestDelay, ofBestQuorum, riskSentence } from "../../paxos/replica.ts";
import { type Address, NO_CLUSTER, type Slot } from "../../paxos/terms/ids.ts";
import type { KvStore } from "../kv/kv-store.ts";
import { Admission } from "./admission.ts";
import { Backlog } from "./bandwidth/backlog.ts";
import { LinkHandover } from "./bandwidth/link-handover.ts";
import { Departure } from "./departure.ts";
import { Intake } from "./intake.ts";
import { Knowledge, type KnowledgeOptions } from "./knowledge.ts";
import { Leases } from "./lease/leases.ts";
import { EventRing } from "./lifecycle/event-ring.ts";
import { Lifecycle } from "./lifecycle/lifecycle.ts";
import { Applier } from "./loop/applier.ts";
import { FailRate } from "./loop/fail-rate.ts";
import { MessageLog } from "./loop/message-log.ts";
import { ReplicaDriver, type ServerEffect } from "./loop/replica-driver.ts";
import { RequestMeter } from "./meters/request-meter.ts";
import { WorkMeter } from "./meters/work-meter.ts";
import { DiskMonitor } from "./monitors/disk-monitor.ts";
import { LargeCommandMonitor } from "./monitors/large-command-monitor.ts";
import { MemberNews } from "./monitors/member-news.ts";
import { MemoryGuard } from "./monitors/memory-guard.ts";
import { MemoryMonitor } from "./monitors/memory-monitor.ts";
import { Notices } from "./monitors/notices.ts";
import { QuotaMonitor } from "./monitors/quota-monitor.ts";
import { Pulse } from "./pulse.ts";
import { Happenings } from "./recording/happenings.ts";
import { Recorder } from "./recording/recorder.ts";
import { replicaOptions } from "./replica-options.ts";
import { Changes } from "./requests/changes.ts";
import { Proposals } from "./requests/proposals.ts";
import { Reads } from "./requests/reads.ts";
import type { Reader } from "./requests/rights-gate.ts";
import { RightsNews } from "./requests/rights-news.ts";
import { LogSender } from "./snapshots/log-sender.ts";
import { Snapshots } from "./snapshots/snapshots.ts";
import { drawSeed } from "./terms/draws.ts";
import type { ServerOptions } from "./terms/server-options.ts";
import { Housekeeping } from "./upkeep/housekeeping.ts";
import { Reclaimer } from "./upkeep/reclaimer.ts";
import { Retention } from "./upkeep/retention.ts";
import { WatchHub } from "./watch/watch-hub.ts";

/** How the parts call their server. `Server` has a method of each name. */
type Callbacks = {
  readonly onTurnEnd: (mayCut: boolean) => boolean;
  readonly onEffect: (effect: ServerEffect) => void;
  readonly onApplied: (slot: Slot) => number;
  readonly onTick: () => void;
  readonly onUnreadable: (text: string) => void;
  readonly obstacle: () => string | null;
  readonly failAll: (why: string) => void;
  readonly endWatches: (why: string) => void;
  readonly close: (why: string) => Promise<void>;
};
type Owner = KnowledgeOptions["server"] & Reader;
type Loop = ReturnType<typeof createLoop>;

/** The parts, and the server's options. */
export type Parts = Readonly<ReturnType<typeof createParts>>;

/** Only the applier, and readers with a pin, may keep `store`, so that its memory is freed when a snapshot replaces it. */
export function createParts({ store, ...options }: ServerOptions, server: Owner, callbacks: Callbacks) {
  const { config, random } = options;
  const loop = createLoop(options, callbacks, (): void => pulse.stir());
  const parts = { ...loop, ...createRequestPath(loop, store, server, callbacks) };
  const { life, writes, reads, applier, knowledge, memoryGuard } = parts;
  const leases = new Leases({ ...parts, pingMs: config.pingMs });
  const failRate = new FailRate(config.failRate, seedPrng(drawSeed(random)));
  const backlog = new Backlog(parts);
  const linkHandover = new LinkHandover(parts, backlog);
  const memory = new MemoryMonitor(parts);
  const snapshots = new Snapshots({ ...parts, failAll: callbacks.failAll });
  const retention = new Retention({ ...parts, memory });
  const disk = new DiskMonitor(parts);
  const pulse: Pulse = new Pulse({
    ...parts,
    pingMs: config.pingMs,
    onTick: callbacks.onTick,
    hasChores: () => writes.hasWork || leases.hasWork || memory.isFilling || applier.isBusy,
    hasRequests: () => writes.waiting + reads.count + knowledge.count > 0,
  });
  return {
    ...parts,
    ...{ leases, failRate, backlog, linkHandover, memory, snapshots, retention, disk, pulse },
    intake: new Intake({ ...parts, backlog, linkHandover, leases, failRate }),
    admission: new Admission({ ...parts, disk, memory, server }),
    logSender: new LogSender(parts),
    housekeeping: new Housekeeping({ ...parts, memory, retention, isNew: options.durable.clusterId === NO_CLUSTER }),
    reclaimer: new Reclaimer(life, applier, memoryGuard, options.sliceUnits),
    quota: new QuotaMonitor(parts),
    largeCommand: new LargeCommandMonitor(parts),
    memberNews: new MemberNews(parts),
    departure: new Departure({ ...parts, endWatches: callbacks.endWatches }),
  };
}

/** The replica, the driver that steps it, and what observes them. */
function createLoop(given: Omit<ServerOptions, "store">, { onEffect, onTurnEnd, close }: Callbacks, onStirred: () => void) {
  const { config, clock, random, storage, network } = given;
  const startedAt = clock.nowMicros();
  const meter = new RequestMeter(clock);
  const work = new WorkMeter(clock);
  const replica = createReplica({ ...replicaOptions(config, drawSeed(random)), origin: given.rootPasswordHash, jump: given.jump });
  const happenings = new Happenings(clock, given.log, () => replica.durable.replica);
  const options = { ...given, log: happenings, replica };
  const ring = new EventRing();
  const life = new Lifecycle({ ...options, ring, close });
  const recorder = new Recorder(options);
  const messageLog = config.logLevel === "trace" ? new MessageLog(options) : null;
  const driver = new ReplicaDriver({
    ...options,
    ...{ recorder, ring, life, onEffect, onTurnEnd, onStirred },
    network: messageLog?.over(network) ?? network,
    wal: work.timed(storage.wal),
  });
  const notices = new Notices({ ...options, blocked: () => blockedSentence(replica), risk: () => riskSentence(replica) });
  return { ...options, startedAt, meter, work, happenings, life, recorder, messageLog, driver, notices };
}

/** What takes writes, reads and watches to the replica and the state machine. */
function createRequestPath(loop: Loop, store: KvStore, server: Owner, { onApplied, onUnreadable, obstacle }: Callbacks) {
  const { config, network, replica, driver, log } = loop;
  const batchBytes = (to: Address | null): number =>
    to === null ? (ofBestQuorum(replica, batchBytes) ?? Number.POSITIVE_INFINITY) : network.batchBytes(to);
  const proposals = new Proposals({
    ...loop,
    batchBytes,
    delay: (to) => (network.flow(to).isFull ? longestDelay(replica) : 0),
    caps: { bytes: config.batchMaxBytes, commands: config.batchMaxCommands },
    read: (waiter) => server.read(waiter),
  });
  const { writes } = proposals;
  const rights = new RightsNews(store.auth);
  // After a restart without a quorum, stale reads and watches must not find the rights from before the change.
  rights.onRightsChanged(() => {
    if (!applier.store.auth.isUnused) {
      driver.deliver({ kind: "keepDecided" });
    }
  });
  const applier: Applier = new Applier({
    ...loop,
    store,
    sink: writes,
    onApplied,
    onChanged: ({ auth }) => rights.tell(auth),
    onUnreadable,
    isHeld: () => watches.isBehind,
    isPaused: () => memoryGuard.isFull,
  });
  const memoryGuard = new MemoryGuard({ ...loop, applier });
  const watches = new WatchHub({ ...loop, applier });
  const reads = new Reads(driver, applier, loop.meter, loop.buffers);
  const knowledge = new Knowledge({ server, log, replica, applier, cutOffMs: config.requestTimeoutMs, obstacle });
  return { proposals, writes, rights, applier, memoryGuard, watches, reads, knowledge, changes: new Changes(loop) };
}
