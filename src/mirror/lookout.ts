/** Keeps looking at the old servers after they have stopped, because a service manager may start them again. */
import type { ResponseHeader } from "../client/wire/etcd.ts";
import { every, GLANCE_MS, type Mirror } from "./mirror.ts";
import { describe, lookAt, type OldServer } from "./old-servers.ts";
import { LATER_REMEDIES, REMEDIES, stop } from "./stops.ts";

/** Beyond the time for restarts, an address may stay unclear for this long. */
const UNCLEAR_MS_MAX = 5000;
/** The same while a new server is away: it may be loading its data at an old address. */
const TAKEOVER_MS_MAX = 60_000;

export class Lookout {
  /** The target answers at an old address, so clients can reach it, and the mirror may have lost it. */
  isTakenOver = false;
  private readonly mirror: Mirror;
  private readonly servers: readonly OldServer[];
  private readonly targetId: bigint;
  /** The latest row of looks that found all members stopped: when its first ended, and when its last began and ended. */
  private quiet: { readonly fromMs: number; readonly untilMs: number; readonly knownMs: number } | undefined;
  /** When the first unclear look began since the members last stayed down, and when a new server was last away. */
  private doubt: { readonly fromMs: number; awayMs: number } | undefined;

  /** All of `servers` were seen stopped just now. `targetId` is the target's cluster id. */
  constructor(mirror: Mirror, servers: readonly OldServer[], targetId: bigint) {
    const nowMs = mirror.clock.steadyMs();
    this.mirror = mirror;
    this.servers = servers;
    this.targetId = targetId;
    this.quiet = { fromMs: nowMs, untilMs: nowMs, knownMs: nowMs };
  }

  /** Whether no member has run for `ms`, up to a moment ago. */
  isQuietFor(ms: number): boolean {
    const { quiet, mirror } = this;
    return quiet !== undefined && quiet.untilMs - quiet.fromMs >= ms && mirror.clock.steadyMs() - quiet.knownMs <= 2 * GLANCE_MS;
  }

  /** Whether a port of an old member accepts connections again. Writes are paused, so it does not wait for one that is silent. */
  async isAnyOpen(): Promise<boolean> {
    const ports = this.isQuietFor(0) ? [] : this.servers.flatMap(({ address = [], peers }) => peers.concat(address));
    return (await Promise.all(ports.map((port) => this.mirror.knock(port, GLANCE_MS)))).includes("open");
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
    const { clock, pace, target } = this.mirror;
    const askedMs = clock.steadyMs();
    const unclear = (await Promise.all(this.servers.map((server) => this.doubtsAbout(server)))).flat();
    const knownMs = clock.steadyMs();
    this.quiet = unclear.length > 0 ? undefined : { fromMs: this.quiet?.fromMs ?? knownMs, untilMs: askedMs, knownMs };
    if (unclear.length === 0) {
      // A member that crashes again and again must not earn new time with each crash.
      this.doubt = this.isQuietFor(pace.restartMs) ? undefined : this.doubt;
      return;
    }
    this.doubt ??= { fromMs: askedMs, awayMs: askedMs };
    const { doubt } = this;
    if (askedMs - pace.restartMs > Math.min(doubt.awayMs + UNCLEAR_MS_MAX, doubt.fromMs + TAKEOVER_MS_MAX)) {
      throw stop("end-unclear", `the old servers had stopped, but ${unclear.join(", ")} may run again`);
    }
    const answers = await Promise.all(target.caller.endpoints.map((address) => target.headerAt(address)));
    doubt.awayMs = answers.includes(undefined) ? clock.steadyMs() : doubt.awayMs;
  }

  /** Describes the member, unless it has stopped or the target has its address. */
  private async doubtsAbout(server: OldServer): Promise<readonly string[]> {
    const sighting = await lookAt(this.mirror, server);
    const { address = "", state } = sighting;
    const answer = state === "silent" ? await this.mirror.successor.headerAt(address) : sighting.answer;
    this.checkAnswer(address, answer);
    const isNew = answer?.clusterId === this.targetId;
    this.isTakenOver ||= isNew;
    return state === "stopped" || isNew ? [] : [describe(sighting)];
  }

  private checkAnswer(address: string, answer: ResponseHeader | undefined): void {
    const member = this.servers.find(({ id }) => id === answer?.memberId);
    if (answer === undefined || member === undefined) {
      return;
    }
    if (answer.clusterId === this.targetId) {
      throw stop("end-unclear", `the old member ${member.name} or a new one answers at ${address}: equal ids do not tell them apart`);
    }
    const { fence = 0 } = this.mirror.status;
    const lifted = answer.revision > fence ? `; its fence was lifted, and the target lacks the revisions after ${fence}` : "";
    const hint = (lifted ? LATER_REMEDIES : REMEDIES)["old-server-back"];
    throw stop("old-server-back", `the old member ${member.name} runs again at ${address}${lifted}`).with({ hint });
  }
}
