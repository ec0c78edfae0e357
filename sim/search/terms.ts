/**
 * Draws a schedule in terms of office, since single random events almost never add up to an election. In a term the links change, servers
 * restart, old messages arrive, and one replica stands. It then writes, reads or changes the voters, and may lose its links or disk midway.
 */
import { LEVEL_MAX, LEVEL_SYNCED_PROPOSE } from "../../src/base/levels.ts";
import { nextChance, nextInt, type Prng } from "../../src/base/prng.ts";
import { currentLevel } from "../../src/paxos/replica.ts";
import { PROMISE_PART_BYTES } from "../../src/paxos/safety/acceptor.ts";
import { type Filter, matches } from "../../src/paxos/testing/transcript-cluster.ts";
import { nameOf } from "../../src/paxos/testing/transcript-servers.ts";
import type { PolicyMode } from "../scenario/policies.ts";
import { pick, range, shuffled } from "../scenario/random.ts";
import { awaitedKinds } from "./awaited.ts";
import type { Schedule } from "./schedule.ts";
import { isQuorumAlone } from "./situations.ts";

/** Every seed has elections, writes and restarts. It draws a few of these beside them, so that each pair gets a search of its own. */
export const THEMES = ["changes", "reads", "bootstrap", "joins", "snapshots", "parts", "moves", "recovery", "stops"] as const;
export type Theme = (typeof THEMES)[number];
export type Setup = {
  readonly servers: number;
  readonly policy: PolicyMode;
  readonly minVoters: number;
  readonly themes: readonly Theme[];
};

/** The kinds of message that a link may hold back while it passes the others. */
const KINDS = ["prepare", "promise", "propose", "propose", "accepted", "inform", "ping", "pong", "catchUpReply"];
const KINDS_OF: Partial<Record<Theme, readonly string[]>> = {
  changes: ["settleAck"],
  reads: ["pong", "supportedRead", "readIndexReply"],
  bootstrap: ["hello", "genesis", "genesisAck"],
  joins: ["hello", "join", "joinReply", "catchUp"],
  snapshots: ["snapshotOffer", "snapshotChunk"],
  stops: ["priority", "handover"],
};
const NAMES = range(6).map((i) => `n${i + 1}`);

export class Terms {
  private readonly schedule: Schedule;
  private readonly setup: Setup;
  private readonly prng: Prng;

  constructor(schedule: Schedule, setup: Setup, prng: Prng) {
    this.schedule = schedule;
    this.setup = setup;
    this.prng = prng;
  }

  /** Timeouts last two ticks. */
  begin(): void {
    const { servers, policy, minVoters } = this.setup;
    const names = NAMES.slice(0, servers);
    const all = names.join(" ");
    const removeAfterMs = this.draws("changes", 0.3) ? 500 : this.draws("stops", 1) ? 600_000 : 0;
    const limits = `window=${this.one([2, 4])} keep=${this.one([0, 0, 2])} remove-after=${removeAfterMs} stable=250 min-voters=${minVoters}`;
    const settings = `quorum=${policy === "majority" ? policy : "shrinking"} ${limits} tick=250 ping=250 grant=500`;
    const founds = this.draws("bootstrap", 1);
    this.run(founds ? `new-servers ${all} ${settings}` : `cluster ${all} ${settings} level=${LEVEL_MAX}`);
    if (policy === "mixed") {
      this.run(`policy ${this.some(names, 0.5).join(" ")} quorum=majority`);
    }
    if (founds) {
      this.run(...(this.chance(0.8) ? [`origin ${all}`] : names.map((name) => `restored ${name} "${this.chance(0.9) ? "a" : "b"}"`)));
    }
  }

  term(): void {
    const { heldDisks } = this.schedule.cluster;
    const moved = this.one(this.names());
    if (this.draws("moves", 0.2) && this.schedule.cluster.server(moved).disk.durable.replica > 0) {
      this.run(`crash ${moved}`, `relocate ${moved} ${this.freeName()}`);
    }
    const alone = this.names().filter((one) => isQuorumAlone(this.schedule.stateOf(one)));
    const name = this.one(alone.length > 0 && this.chance(0.5) ? alone : this.names());
    this.run("pass");
    this.breakLinks(name);
    const restarts = this.one([0, 0.3, 0.9]);
    for (const one of this.names()) {
      if (this.chance(this.schedule.stateOf(one) === null || heldDisks.has(one) ? 0.8 : restarts)) {
        this.restart(one);
      }
    }
    this.run(...this.some([...heldDisks], 0.7).map((one) => `free-disk ${one}`));
    this.repeat(3, () => this.deliverOld());
    this.stand(name);
    const isInterrupted = this.chance(0.5);
    if (isInterrupted) {
      this.repeat(2, () => this.act(name));
      this.interrupt(name);
    }
    this.act(name);
    this.repeat(isInterrupted ? 4 : 2, () => this.act(name));
    if (this.draws("reads", 0.7)) {
      this.readAround();
    }
    if (this.chance(0.3)) {
      this.run(...(this.draws("snapshots", 0.5) ? ["hold snapshotChunk chunk=1"] : []));
      this.run("tick 30ms", "tick 30ms"); // who is behind asks for entries at its second tick
    }
    for (const one of this.some(this.names(), 0.5)) {
      this.aimAt(one);
    }
  }

  /** Most servers that are down come back. Clean stops may follow, with restarts shortly before the later ones. */
  heal(): void {
    this.run(...this.names().flatMap((name) => (this.schedule.stateOf(name)?.stoppingSince != null ? [`crash ${name}`] : [])));
    const down = this.names().filter((name) => this.schedule.stateOf(name) === null);
    this.run("pass", ...this.some(down, 0.8).map((name) => `start ${name}`));
    this.run(...this.some(this.names(), 0.1).map((name) => `crash ${name}`), "serve");
    if (this.schedule.hasServed && this.draws("stops", 0.5)) {
      const again = this.chance(0.5) ? range(this.names().length + 1).map(() => this.one(this.names())) : [];
      this.run(`depart ${[...shuffled(this.prng, this.names()), ...again].join(" ")} pause=${this.one([250, 1000, 2500])}`);
    }
  }

  /** Nothing is lost for good: what a link holds back may arrive at any later time, in any life. */
  private breakLinks(name: string): void {
    const names = this.names();
    const kinds = [...KINDS, ...this.setup.themes.flatMap((theme) => KINDS_OF[theme] ?? [])];
    const side = [name, ...shuffled(this.prng, this.others(name)).slice(0, this.below(names.length - 1))];
    const others = names.filter((one) => !side.includes(one));
    const link = (): string => this.one(["", ` from ${this.one(names)}`, ` to ${this.one(names)}`]);
    switch (this.below(8)) {
      case 0:
      case 1:
        return this.run(...side.flatMap((a) => others.flatMap((b) => [`hold from ${a} to ${b}`, `hold from ${b} to ${a}`])));
      case 2:
      case 3:
        return this.run(...others.flatMap((one) => [`hold prepare to ${one}`, `hold propose to ${one}`]));
      case 4:
        return this.run(`hold all${link()}`, ...this.some([`hold ${this.one(kinds)}`], 0.5));
      default:
        return this.repeat(4, () => this.run(`hold ${this.one(kinds)}${link()}`));
    }
  }

  private interrupt(name: string): void {
    if (this.chance(0.5)) {
      this.run(`hold-disk ${this.chance(0.7) ? name : this.one(this.names())}`);
    }
    this.chance(0.5) ? this.run(`hold from ${name}`) : this.breakLinks(name);
  }

  private crash(name: string): void {
    const { state, disk } = this.schedule.cluster.server(name);
    if (state !== null) {
      this.run(disk.queue.length > 0 && this.chance(0.3) ? `crash ${name} keeping ${this.below(disk.queue.length) + 1}` : `crash ${name}`);
    }
  }

  private restart(name: string): void {
    this.crash(name);
    if (this.draws("joins", 0.2) || this.draws("bootstrap", 0.1)) {
      this.run(`wipe ${name}`);
    } else if (this.draws("recovery", 0.15)) {
      const others = this.some(this.others(name), 0.5);
      others.forEach(this.crash, this);
      this.run(`recover ${[name, ...others].join(" ")}`, ...this.some(others, 0.5).map((other) => `wipe ${other}`));
    }
    this.run(...this.some([`start ${name}`], 0.95));
  }

  /** Grants end at once if their holder is believed gone. Then no time passes, and a former coordinator stays in office. */
  private stand(name: string): void {
    if (this.chance(0.3)) {
      this.run(`tick ${this.one([30, 250, 750])}ms`, "tick 30ms");
    }
    const { holds, arrived } = this.schedule.cluster;
    for (const one of this.names().filter((other) => !holds.some(({ from, to }) => from === name && to === other))) {
      const followed = this.schedule.stateOf(one)?.announced.coordinator;
      if (followed != null && nameOf(followed) !== name && nameOf(followed) !== one) {
        this.run(`gone ${one} ${nameOf(followed)}`);
      }
    }
    const rival = this.one(this.others(name));
    const isDuel = this.names().length > 2 && this.chance(0.15);
    const isInParts = this.draws("parts", 0.3);
    this.run(
      ...(isDuel ? [`hold prepare from ${rival}`, `elect ${rival}`, `hold from ${name} to ${rival}`, `hold from ${rival} to ${name}`] : []),
    );
    this.run(...(isInParts ? [`hold promise part=${this.one([1, 2, 2])}`] : []), `elect ${name}`);
    if (isInParts && arrived.some((flight) => matches({ kind: "promise", to: name }, flight)) && this.chance(0.5)) {
      this.run(`replay promise to ${name}`);
    }
    if (this.schedule.stateOf(name)?.candidate != null) {
      this.aimAt(name);
      this.repeat(3, () =>
        this.deliverOld(
          this.one([
            { kind: "promise", to: name },
            { kind: "prepare", from: name },
          ]),
        ),
      );
    }
  }

  private act(name: string): void {
    const anyone = this.one(this.names());
    const state = this.schedule.stateOf(anyone);
    if (this.draws("reads", 0.15) && state !== null) {
      this.run(`read ${anyone}`);
    } else if (this.draws("snapshots", 0.25) && state !== null && state.decided > (state.durable.snapshot?.index ?? 0)) {
      this.run(`snapshot ${anyone}`, ...this.some([`slow-load ${this.one(this.names())} 100ms`], 0.3));
    } else if (this.draws("joins", 0.05) && this.names().length < 5) {
      const joiner = `n${NAMES.length + this.names().length - 1}`; // a name stands for a disk too
      this.run(...this.some([`change ${name} reserve ${joiner}`], 0.3), `joiner ${joiner} join=${this.names()}`, `start ${joiner}`);
    } else if (this.draws("stops", 0.2) && state?.durable.replica) {
      this.run(`stop ${anyone}`, ...this.some(["tick 750ms"], 0.7));
    } else if (this.chance(0.15)) {
      this.deliverOld();
    } else if (this.chance(0.2)) {
      this.run(this.one(["tick 30ms", "tick 250ms", `handover ${name} ${anyone}`, `sync ${anyone} 1`]));
    } else {
      this.propose(name);
    }
  }

  /** Most servers read, and old answers reach them. */
  private readAround(): void {
    this.run(...this.some(["pass", "hold pong", "hold readIndexReply"], 0.2));
    for (const name of this.some(this.names(), 0.7).filter((one) => this.schedule.stateOf(one) !== null)) {
      this.run(`read ${name}`);
      this.aimAt(name);
    }
  }

  private propose(name: string): void {
    const state = this.schedule.stateOf(name);
    if (state?.coordinator == null) {
      return;
    }
    const { roster, voters, tieBreak } = state.coordinator.configuration;
    const { replica, diskId } = this.one(roster);
    if (this.draws("moves", 0.25)) {
      const at = this.names().find((one) => this.schedule.cluster.server(one).disk.durable.diskId === diskId);
      this.run(`change ${name} move n${replica} ${this.one([at ?? name, this.freeName()])}`);
    } else if (this.draws("changes", 0.4) || (!voters.includes(replica) && this.chance(0.5))) {
      const heirs = voters.length % 2 === 0 && this.chance(0.6) ? voters.filter((voter) => voter !== tieBreak) : [];
      const kind = voters.includes(replica) ? this.one(["suspend", "suspend", "remove"]) : "promote";
      this.run(heirs.length > 0 ? `change ${name} moveTieBreak n${this.one(heirs)}` : `change ${name} ${kind} n${replica}`);
    } else {
      const number = this.schedule.commands.filter((command) => command.startsWith("propose")).length;
      const how = currentLevel(state) >= LEVEL_SYNCED_PROPOSE && this.draws("reads", 0.6) ? " synced" : "";
      this.run(`propose ${name}${how} ${this.draws("parts", 0.8) ? `bytes=${PROMISE_PART_BYTES / 2 + 1 + number}` : `"v${number}"`}`);
    }
    if (this.chance(0.5)) {
      this.aimAt(name);
    }
    if (state.coordinator?.proposals.size && this.chance(0.85)) {
      this.run(`gone ${name} ${this.others(name).join(" ")}`); // the tie-break decides only if the others seem dead
    }
  }

  /** Old answers of the kinds that this replica awaits reach it: all that have come before, and some that were held back. */
  private aimAt(to: string): void {
    for (const kind of awaitedKinds(this.schedule.stateOf(to))) {
      if (this.schedule.cluster.arrived.some((flight) => matches({ kind, to }, flight))) {
        this.run(`echo ${kind} to ${to}`);
      }
      this.repeat(2, () => this.deliverOld({ kind, to }));
    }
  }

  /** Each kind of message has the same chance, however many Pings there are. */
  private deliverOld(wanted: Filter = {}): void {
    const { held, arrived, servers } = this.schedule.cluster;
    const isRepeat = this.chance(0.3);
    const flights = (isRepeat ? arrived.toReversed() : held).filter((one) => matches(wanted, one) && servers.get(one.to)?.state != null);
    if (flights.length > 0) {
      const kinds = [...new Set(flights.map(({ message }) => message.kind))];
      const kind = kinds.includes("propose") && this.chance(0.3) ? "propose" : this.one(kinds);
      const flight = this.one(flights.filter(({ message }) => message.kind === kind));
      const { from, to } = flight;
      const skip = flights.filter((other) => matches({ kind, from, to }, other)).indexOf(flight);
      const which = `${kind} from ${from} to ${to}${skip > 0 ? ` skip=${skip}` : ""}`;
      this.run(isRepeat ? `replay ${which}` : this.one([`deliver ${which} oldest=1`, `deliver ${which}`, `deliver from ${from} to ${to}`]));
    }
  }

  private names(): readonly string[] {
    return [...this.schedule.cluster.servers.keys()];
  }

  private others(name: string): readonly string[] {
    return this.names().filter((other) => other !== name);
  }

  private freeName(): string {
    return NAMES.find((name) => !this.schedule.cluster.servers.has(name)) ?? "";
  }

  private run(...commands: readonly string[]): void {
    this.schedule.run(...commands);
  }

  /** Fewer than `end` times. */
  private repeat(end: number, move: () => void): void {
    for (let left = this.below(end); left > 0; left--) {
      move();
    }
  }

  private draws(theme: Theme, chance: number): boolean {
    return this.setup.themes.includes(theme) && this.chance(chance);
  }

  private chance(chance: number): boolean {
    return nextChance(this.prng, chance);
  }

  private below(end: number): number {
    return nextInt(this.prng, 0, end);
  }

  private one<T>(from: readonly T[]): T {
    return pick(this.prng, from);
  }

  private some<T>(from: readonly T[], chance: number): readonly T[] {
    return from.filter(() => this.chance(chance));
  }
}
