/** Keeps looking at the old servers after they have stopped, because a service manager may start them again. */
import type { ResponseHeader } from "../../wire/etcd.js";
import { every, GLANCE_MS, type Mirror } from "./mirror.js";
import { describe, lookAt, type OldServer, type Sighting } from "./old-servers.js";
import { stop } from "./stops.js";

/** Beyond the time for restarts, an address may stay unclear for this long. A new server that takes it over answers after its election. */
const UNCLEAR_MS_MAX = 5000;

export class Lookout {
  /** The target answers at an old address, so clients can reach it, and the mirror may have lost it. */
  isTakenOver = false;
  private readonly mirror: Mirror;
  private readonly servers: readonly OldServer[];
  private readonly targetId: bigint;
  /** The latest row of looks that found all members stopped: when its first and its last began, and when that ended. */
  private quiet: { readonly fromMs: number; readonly untilMs: number; readonly knownMs: number } | undefined;
  private giveUpMs = 0;

  /** All of `servers` were seen stopped just now. `targetId` is the target's cluster id. */
  constructor(mirror: Mirror, servers: readonly OldServer[], targetId: bigint) {
    const nowMs = mirror.clock.steadyMs();
    this.mirror = mirror;
    this.servers = servers;
    this.targetId = targetId;
    this.quiet = { fromMs: nowMs, untilMs: nowMs, knownMs: nowMs };
    this.prolong();
  }

  /** Whether no member has run for `ms`, up to a moment ago. */
  isQuietFor(ms: number): boolean {
    const { quiet, mirror } = this;
    return quiet !== undefined && quiet.untilMs - quiet.fromMs >= ms && mirror.clock.steadyMs() - quiet.knownMs <= 2 * GLANCE_MS;
  }

  /** Counts the time for unclear addresses from now. */
  prolong(): void {
    this.giveUpMs = this.mirror.clock.steadyMs() + this.mirror.pace.restartMs + UNCLEAR_MS_MAX;
  }

  /** Throws when a member is back, or cannot be shown to have stopped. */
  run(): Promise<never> {
    const { mirror, servers } = this;
    // Behind a balancer or a name, a member may come back at another address. Silence there proves nothing, and must not delay the looks.
    const others = mirror.source.caller.endpoints.filter((endpoint) => !servers.some(({ address }) => address === endpoint));
    const ask = async (address: string): Promise<void> => this.checkAnswer(address, await mirror.source.headerAt(address));
    return Promise.race([() => this.look(), ...others.map((address) => () => ask(address))].map((work) => every(GLANCE_MS, mirror, work)));
  }

  private async look(): Promise<void> {
    const { clock } = this.mirror;
    const askedMs = clock.steadyMs();
    const sightings = await Promise.all(this.servers.map((server) => lookAt(this.mirror, server)));
    for (const { address = "", answer } of sightings) {
      this.checkAnswer(address, answer);
    }
    const isNew = ({ answer }: Sighting): boolean => answer?.clusterId === this.targetId;
    const unclear = sightings.filter((sighting) => sighting.state !== "stopped" && !isNew(sighting));
    if (unclear.length > 0 && askedMs > this.giveUpMs) {
      throw stop("end-unclear", `the old servers had stopped, but ${unclear.map(describe).join(", ")} may run again`);
    }
    this.isTakenOver ||= sightings.some(isNew);
    this.quiet = unclear.length > 0 ? undefined : { fromMs: this.quiet?.fromMs ?? askedMs, untilMs: askedMs, knownMs: clock.steadyMs() };
  }

  private checkAnswer(address: string, answer: ResponseHeader | undefined): void {
    const member = this.servers.find(({ id }) => id === answer?.memberId);
    if (answer !== undefined && member !== undefined) {
      const { fence = 0 } = this.mirror.status;
      const lifted = answer.revision > fence ? `; its fence was lifted, and the target lacks the revisions after ${fence}` : "";
      throw stop("old-server-back", `the old member ${member.name} runs again at ${address}${lifted}`);
    }
  }
}
