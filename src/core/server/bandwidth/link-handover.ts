/**
 * Moves the office away from a coordinator whose links are the bottleneck (PROTOCOL §1.11). The links between followers are idle, so a
 * voter measures its own with padding, and reports them if they are much faster. A wrong guess costs an election, never agreement.
 */
import { formatBytes } from "../../../base/quantities.ts";
import { MICROS_A_SECOND } from "../../../base/time.ts";
import { mayTakeOver, ofBestQuorum, otherVoters, peersAtLevel, votes } from "../../../paxos/replica.ts";
import type { Address, Micros } from "../../../paxos/terms/ids.ts";
import type { LinkReport } from "../../../paxos/terms/message.ts";
import { type Backlog, type BandwidthParts, SLOW_REPLICATION_REMEDY } from "./backlog.ts";

/** A probe must show this multiple of the coordinator's speed, so that equal links do not pass the office around. */
const FASTER_BY = 4;
/** A probe takes a second at most. A traffic shaper lets a smaller one pass at any speed, and a larger one would measure processors. */
const PROBE_BYTES_MIN = 256 * 1024;
const PROBE_BYTES_MAX = 64 * 1024 * 1024;
const PROBE_INTERVAL: Micros = 30 * MICROS_A_SECOND;
/** Each handover doubles the pause before this server probes or hands over again, in case probes promise more than writes get. */
const PAUSE_MAX: Micros = 3600 * MICROS_A_SECOND;
const PADDING = new Uint8Array(32 * 1024);
/** After a handover, our links count as too slow until the writes have needed less than half of them for this long. */
const CALM_TIME: Micros = 300 * MICROS_A_SECOND;
/** Renewed each second while they do. */
const WITHDRAWN_MS = 10_000;

/** Each link shall carry `bytes` beyond its `carriedBefore`, by `end`. */
type Probe = {
  readonly bytes: number;
  readonly end: Micros;
  readonly links: ReadonlyMap<Address, { readonly carriedBefore: number; sent: number }>;
};

export class LinkHandover {
  private readonly parts: BandwidthParts;
  private readonly backlog: Pick<Backlog, "speed" | "isReported">;
  private probe: Probe | null = null;
  private nextProbe: Micros = 0;
  private pause = PROBE_INTERVAL;
  private nextHandover: Micros = 0;
  private paddings = 0;
  /** The speed that the last probe has shown on each link that reached it. Empty if the probe failed. */
  private readonly provenSpeeds = new Map<Address, number>();
  /** The speed at which this server handed over, while that is too slow. */
  private slow: { readonly speed: number; until: Micros } | null = null;
  private checked = { at: 0, decidedBytes: 0 };

  constructor(parts: BandwidthParts, backlog: LinkHandover["backlog"]) {
    this.parts = parts;
    this.backlog = backlog;
  }

  get warnings(): readonly string[] {
    const { address } = this.parts.driver.replica.options;
    const cause = this.slow && `it replicated only ${formatBytes(this.slow.speed)} a second`;
    return cause === null ? [] : [`${address} handed over, because ${cause}. ${SLOW_REPLICATION_REMEDY}`];
  }

  /** At the coordinator: a voter has probed its links. Half the lead is enough here, because our own speed varies. */
  onReport(from: Address, { bytesASecond }: LinkReport): void {
    const { driver, clock, log } = this.parts;
    const speed = this.backlog.speed;
    const voter = otherVoters(driver.replica).find(({ address }) => address === from);
    const now = clock.nowMicros();
    if (voter !== undefined && now >= this.nextHandover && bytesASecond >= (speed * FASTER_BY) / 2 && mayTakeOver(driver.replica, voter)) {
      const speeds = `at least ${formatBytes(bytesASecond)} a second, and this server only ${formatBytes(speed)}`;
      log.log("warn", "link", `Handing over to ${from}: it replicates ${speeds}.`);
      this.slow = { speed, until: now + CALM_TIME };
      this.pause = Math.min(2 * this.pause, PAUSE_MAX);
      this.nextHandover = now + this.pause;
      this.nextProbe = this.nextHandover;
      this.provenSpeeds.clear();
      driver.deliver({ kind: "withdraw", forMs: WITHDRAWN_MS });
      driver.deliver({ kind: "handover", successor: from });
    }
  }

  tick(now: Micros): void {
    const { backlog, slow, checked } = this;
    const { driver, proposals, life } = this.parts;
    if (now - checked.at < MICROS_A_SECOND || !life.takesStreams) {
      return;
    }
    const { decidedBytes, announced } = driver.replica;
    this.checked = { at: now, decidedBytes };
    if (slow !== null) {
      const load = ((decidedBytes - checked.decidedBytes) * MICROS_A_SECOND) / (now - checked.at);
      slow.until = 2 * load > slow.speed ? now + CALM_TIME : slow.until;
      const isDisproved = proposals.coordinates && load > FASTER_BY * slow.speed;
      this.slow = now < slow.until && !isDisproved ? slow : null;
      driver.deliver({ kind: "withdraw", forMs: WITHDRAWN_MS });
    }
    if (now >= this.nextProbe) {
      this.provenSpeeds.clear();
      const speed = slow?.speed ?? (backlog.isReported ? backlog.speed : Number.POSITIVE_INFINITY);
      if (FASTER_BY * speed <= PROBE_BYTES_MAX && !proposals.coordinates && votes(driver.replica)) {
        this.beginProbe(now, Math.max(PROBE_BYTES_MIN, FASTER_BY * speed));
      }
    } else if (backlog.isReported && announced.coordinator !== null) {
      // A voter of the probe's quorum may have failed since. That can be the very reason why the coordinator is slow.
      const bytesASecond = ofBestQuorum(driver.replica, (peer) => this.provenSpeeds.get(peer) ?? 0) ?? 0;
      if (bytesASecond > 0) {
        driver.send(announced.coordinator, { kind: "linkReport", bytesASecond, waitingBytes: 0 });
      }
    }
  }

  /** At the end of each turn. Padding joins only an empty queue, so it gives way to Forwards, and ends with its probe. */
  feedProbe(): void {
    const { probe } = this;
    if (probe === null) {
      return;
    }
    const { driver, network, clock, proposals } = this.parts;
    const carried = (peer: Address): number =>
      network.flow(peer).carriedBytes - (probe.links.get(peer)?.carriedBefore ?? Number.POSITIVE_INFINITY);
    if (clock.nowMicros() > probe.end || proposals.coordinates) {
      this.probe = null;
    } else if ((ofBestQuorum(driver.replica, carried) ?? 0) >= probe.bytes) {
      for (const peer of [...probe.links.keys()].filter((one) => carried(one) >= probe.bytes)) {
        this.provenSpeeds.set(peer, probe.bytes);
      }
      this.probe = null;
      this.slow = null;
    } else {
      for (const [peer, link] of probe.links) {
        for (; link.sent < probe.bytes && network.flow(peer).waitingBytes === 0; link.sent += PADDING.length) {
          driver.send(peer, { kind: "padding", id: this.paddings++, payload: PADDING });
        }
      }
    }
  }

  /** Fills the links to all voters at once, as a coordinator would: they may share one cable. */
  private beginProbe(now: Micros, bytes: number): void {
    const { driver, network } = this.parts;
    const voters = peersAtLevel(driver.replica).filter((peer) => otherVoters(driver.replica).some(({ address }) => address === peer));
    const links = new Map(voters.map((peer) => [peer, { carriedBefore: network.flow(peer).carriedBytes, sent: 0 }]));
    this.probe = { bytes, end: now + MICROS_A_SECOND, links };
    this.nextProbe = now + PROBE_INTERVAL;
    this.feedProbe();
  }
}
