/**
 * The cluster of a transcript: nothing happens by itself. Messages arrive at once and in order, disks sync at once, clocks
 * stand still, until a command holds, cuts or moves them. Writes down what a reader must see, and leaves the noise out.
 */
import { EventHeap } from "../../../sim/engine/event-heap.ts";
import { assert, present } from "../../base/assert.ts";
import { chainHash } from "../../base/hash64.ts";
import { headerOf, owesInform } from "../replica.ts";
import type { Effect, Event } from "../terms/effect.ts";
import { diskId } from "../terms/ids.ts";
import type { Header, Message } from "../terms/message.ts";
import { NOT_DUE } from "../terms/state.ts";
import { describeMessage, type Naming } from "../views/describe.ts";
import { checkRead, createHistory, readFloor } from "./invariants/cluster.ts";
import { type ScriptedHooks, ScriptedServer } from "./scripted-server.ts";
import { describeEffect, describeEvent, describePledge } from "./steps/describe.ts";
import { addressOf, type Limits, nameOf, optionsOf } from "./transcript-servers.ts";

/** A message on its way. */
export type Flight = { readonly from: string; readonly to: string; readonly header: Header; readonly message: Message };
/** Which messages a rule speaks of; undefined: any. */
export type Filter = {
  readonly kind?: string | undefined;
  readonly from?: string | undefined;
  readonly to?: string | undefined;
  /** Of a Promise in parts, from 1 on. */
  readonly part?: number | undefined;
  /** The slot, chunk or seq of the message. */
  readonly number?: number | undefined;
  /** Of the snapshot that is offered. */
  readonly index?: number | undefined;
};

const ABOUT_MESSAGE = / (sends|receives) | is (lost|held)/;
/** Timers that are due within this time run without a `tick`. */
const MOMENT_MICROS = 1000;
/** More deliveries than this for one command: the dialogue does not end. */
const DELIVERIES_MAX = 10_000;

/** Messages that a reader need not see, by what shows them. */
const NOISE: ReadonlyMap<string, readonly string[]> = new Map([
  ["pings", ["ping", "pong"]],
  ["hellos", ["hello"]],
  ["priorities", ["priority"]],
]);

export function matches(filter: Filter, { from, to, message }: Flight): boolean {
  return (
    (filter.kind === undefined || filter.kind === message.kind) &&
    (filter.from === undefined || filter.from === from) &&
    (filter.to === undefined || filter.to === to) &&
    (filter.part === undefined || (message.kind === "promise" && message.part + 1 === filter.part)) &&
    (filter.index === undefined || (message.kind === "snapshotOffer" && message.meta.index === filter.index)) &&
    (filter.number === undefined || filter.number === numberIn(message))
  );
}

function numberIn(message: Message): number | undefined {
  return "slot" in message ? message.slot : "chunk" in message ? message.chunk : "seq" in message ? message.seq : undefined;
}

export class TranscriptCluster {
  readonly servers = new Map<string, ScriptedServer>();
  readonly lines: string[] = [];
  readonly held: Flight[] = [];
  readonly holds: Filter[] = [];
  readonly losses: Filter[] = [];
  /** Messages that arrived, the newest last: `replay` finds them here. */
  readonly arrived: Flight[] = [];
  readonly heldDisks = new Set<string>();
  /** How long each sync takes where it takes time at all, µs. */
  readonly slowDisks = new Map<string, number>();
  /** How long loading a received snapshot takes where it takes time at all, µs. */
  readonly slowLoads = new Map<string, number>();
  /** Disks that take no snapshot chunk. */
  readonly fullDisks = new Set<string>();
  /** Messages that need so long to arrive, µs. */
  readonly delays: Array<{ readonly filter: Filter; readonly micros: number }> = [];
  /** Messages that arrive damaged. */
  readonly forged: Filter[] = [];
  /** Names that lead to another server. */
  readonly leads = new Map<string, string>();
  readonly history = createHistory();
  /** Requests of these kinds are answered Nack(failing), so many times each. */
  readonly failing = new Map<string, number>();
  private readonly hidden = new Set([...NOISE.values()].flat());
  now = 0;
  /** The Informs that were sent without news, as text. They are shown and hidden with the Pings. */
  private readonly heartbeats = new Set<string>();
  /** Ticks come in this rhythm while time passes. */
  tickMicros = 10_000;
  /** Whether the servers that are created from now on are held to the invariants. */
  checksInvariants = true;
  /** Told of each effect after it has run. */
  onEffect: (name: string, effect: Effect) => void = () => {};
  private readonly cuts = new Set<string>();
  private readonly queue: Flight[] = [];
  private readonly timers = new EventHeap();
  private readonly syncing = new Set<ScriptedServer>();
  private readonly local: Array<{ readonly server: ScriptedServer; readonly life: number; readonly make: (now: number) => Event }> = [];
  private readonly floors = new Map<string, number>();
  private readonly wakes = new Map<string, number>();
  private asleep: ReadonlySet<string> = new Set();
  private readonly naming: Naming = { address: (named) => nameOf(named), replica: (replica) => `n${replica}` };
  /** How many reads each server was asked for in its present life: their ids begin at 1 again in the next. */
  private readonly reads = new Map<string, number>();
  private quiet = false;

  create(names: readonly string[], limits: Limits, list: readonly string[] = names): void {
    const hooks: ScriptedHooks = {
      send: (from, to, header, message) => {
        for (const peer of to) {
          const sent = message.kind === "hello" ? { ...message, to: peer } : message;
          this.send({ from: nameOf(from.state?.options.address ?? from.address), to: nameOf(peer), header, message: sent });
        }
      },
      later: (server, make) => this.later(server, make),
      takesChunk: (server) => this.takesChunk(nameOf(server.address)),

      ran: (server, effect) => this.ran(nameOf(server.address), effect),
    };
    for (const name of names) {
      const disk = diskId(Number(name.slice(1)).toString(16).padStart(32, "0"));
      this.servers.set(
        name,
        new ScriptedServer({ options: optionsOf(name, list, limits), disk, hooks, history: this.checksInvariants ? this.history : null }),
      );
    }
  }

  show(what: string): void {
    for (const kind of present(NOISE.get(what), "only noise is hidden")) {
      this.hidden.delete(kind);
    }
  }

  server(name: string): ScriptedServer {
    return present(this.servers.get(name), `${name} is a server of this transcript`);
  }

  write(line: string): void {
    if (!this.quiet) {
      this.lines.push(line);
    }
  }

  /** Does something without writing it down. */
  quietly(action: () => void): void {
    const before = this.quiet;
    this.quiet = true;
    action();
    this.quiet = before;
  }

  // ---- links ------------------------------------------------------------------------------------------------------

  cut(from: string, to: string): void {
    this.cuts.add(`${from}>${to}`);
  }

  heal(): void {
    this.cuts.clear();
  }

  isCut(from: string, to: string): boolean {
    return this.cuts.size > 0 && this.cuts.has(`${from}>${to}`);
  }

  /** Opens the stream of one server to another, which begins with a Hello. */
  connect(from: string, to: string): void {
    this.step(from, { kind: "connected", address: addressOf(to), now: this.now });
  }

  private send(addressed: Flight): void {
    const led = this.leads.get(addressed.to);
    const flight = led === undefined ? addressed : { ...addressed, to: led };
    const receiver = this.servers.get(flight.to);
    if (this.isCut(flight.from, flight.to)) {
      this.note(flight, "is lost: the link is cut");
    } else if (receiver === undefined || receiver.state === null) {
      this.note(flight, `is lost: ${flight.to} is down`);
    } else if (this.losses.some((filter) => matches(filter, flight))) {
      this.note(flight, "is lost");
    } else if (this.holds.some((filter) => matches(filter, flight))) {
      this.note(flight, "is held");
      this.held.push(flight);
    } else {
      this.forward(flight);
    }
  }

  /** At once, or as late as a rule says. */
  private forward(flight: Flight): void {
    const delay = this.delays.findLast(({ filter }) => matches(filter, flight))?.micros ?? 0;
    if (delay === 0) {
      this.queue.push(flight);
    } else {
      this.timers.push(this.now + delay, () => this.queue.push(flight));
    }
  }

  private note({ from, to, message }: Flight, fate: string): void {
    if (this.isShown(message)) {
      this.write(`${describeMessage(message, this.naming)} from ${from} to ${to} ${fate}`);
    }
  }

  private isShown(message: Message): boolean {
    const isHeartbeat = message.kind === "inform" && this.heartbeats.has(describeMessage(message, this.naming));
    return !this.quiet && !this.hidden.has(isHeartbeat ? "ping" : message.kind);
  }

  /** Puts a message on its way whatever rules hold. */
  release(flight: Flight): void {
    this.queue.push(flight);
  }

  // ---- steps ------------------------------------------------------------------------------------------------------

  start(name: string): void {
    const server = this.server(name);
    this.wakes.delete(name);
    this.reads.delete(name);
    this.runAll(name, server.start(this.now));
    for (const other of this.servers.keys()) {
      if (other !== name && this.server(other).state !== null && !this.isCut(name, other) && !this.isCut(other, name)) {
        this.connect(name, other);
        this.connect(other, name);
      }
    }
  }

  /** The server, which is down, is known by another name from now on. */
  rename(from: string, to: string): void {
    this.servers.set(to, this.server(from)).delete(from);
    this.wakes.delete(from);
    this.heldDisks.delete(from);
  }

  step(name: string, event: Event): void {
    const server = this.server(name);
    if (server.state === null) {
      return;
    }
    const before = this.lines.length;
    const hasNews = server.state.coordinator?.informDue !== NOT_DUE;
    const effects = server.deliver(event);
    for (const effect of event.kind === "tick" && !hasNews ? effects : []) {
      if (effect.kind === "send" && effect.message.kind === "inform") {
        this.heartbeats.add(describeMessage(effect.message, this.naming));
      }
    }
    this.runAll(name, effects);
    if (event.kind === "receive" && this.lines.length === before && this.isShown(event.message)) {
      this.write(`${name} ${describeEvent(event, this.naming)}`);
    }
  }

  read(name: string): void {
    const id = (this.reads.get(name) ?? 0) + 1;
    this.reads.set(name, id);
    this.floors.set(`${name}/${id}`, readFloor(this.history));
    this.step(name, { kind: "read", id, now: this.now });
  }

  private runAll(name: string, effects: readonly Effect[]): void {
    const server = this.server(name);
    for (const effect of effects) {
      if (!this.quiet && this.isVisible(effect)) {
        this.write(`${name} ${describeEffect(effect, this.naming)}`);
      }
      if (effect.kind === "sendChunk" && !server.disk.snapshots.has(effect.index)) {
        this.write(`${name} has no file of snapshot ${effect.index} any more`);
      }
      server.run(effect);
    }
    if (!this.heldDisks.has(name)) {
      this.syncInTime(name);
    }
  }

  /** Syncs what is written: at once, or one sync after the other where each takes time. */
  private syncInTime(name: string): void {
    const server = this.server(name);
    const { life } = server;
    const count = server.disk.queue.length;
    const duration = this.slowDisks.get(name) ?? 0;
    if (duration === 0) {
      this.sync(name, count, false);
    } else if (count > 0 && !this.syncing.has(server)) {
      this.syncing.add(server);
      this.timers.push(this.now + duration, () => {
        this.syncing.delete(server);
        if (server.life === life && server.state !== null && !this.heldDisks.has(name)) {
          this.sync(name, count, true);
          this.syncInTime(name);
        }
      });
    }
  }

  /** Syncs the oldest `count` persists and reports it to the core. */
  sync(name: string, count: number, isShown: boolean): void {
    const server = this.server(name);
    if (count === 0 || server.disk.queue.length === 0) {
      return;
    }
    const files = [...server.disk.snapshots];
    const { lsn, sends } = server.sync(count);
    for (const [index, file] of files) {
      server.disk.snapshots.set(index, file); // a file that may still be served stays until `forget-snapshot`
    }
    for (const pledge of sends) {
      if (isShown && this.isShown(pledge.message)) {
        this.write(`${name} has synced: sends ${describePledge(pledge, this.naming)}`);
      }
      server.sendPledge(pledge);
    }
    this.step(name, { kind: "persisted", lsn, now: this.now });
  }

  private isVisible(effect: Effect): boolean {
    switch (effect.kind) {
      case "send":
        return this.isShown(effect.message);
      case "persist":
        return effect.records.length > 0 || effect.thenSend.some(({ message }) => this.isShown(message));
      case "wake":
        return false;
      default:
        return true;
    }
  }

  private ran(name: string, effect: Effect): void {
    this.onEffect(name, effect);
    if (effect.kind === "wake") {
      this.wakes.set(name, effect.at);
    } else if (effect.kind === "dial") {
      const to = nameOf(effect.address);
      const isUp = this.servers.get(to)?.state != null && !this.isCut(name, to) && !this.isCut(to, name);
      if (isUp) {
        this.later(this.server(name), (now) => ({ kind: "connected", address: effect.address, now }));
      }
    } else if (effect.kind === "readReady") {
      for (const id of effect.ids) {
        checkRead(present(this.floors.get(`${name}/${id}`), "the read was asked for"), effect.index, id);
      }
    }
  }

  /** Delivers until nothing is under way any more. */
  settle(): void {
    for (let deliveries = 0; ; deliveries++) {
      assert(deliveries < DELIVERIES_MAX, "a dialogue ends");
      const local = this.local.shift();
      if (local !== undefined) {
        if (local.server.life === local.life && local.server.state !== null) {
          this.step(nameOf(local.server.address), local.make(this.now));
        }
        continue;
      }
      const flight = this.queue.shift();

      if (flight !== undefined) {
        this.arrive(flight);
      } else if ((this.timers.peek()?.at ?? Number.POSITIVE_INFINITY) <= this.now) {
        this.timers.pop()?.run();
      } else if (!this.endTurn() && !this.wakeSoon()) {
        return;
      }
    }
  }

  /** Nothing more comes for now: as the driver does, a coordinator is told so where somebody waits for that; false where nobody does. */
  private endTurn(): boolean {
    for (const [name, { state }] of this.servers) {
      if (state !== null && owesInform(state)) {
        const event: Event = { kind: "inform", now: this.now };
        this.write(`${name} ${describeEvent(event, this.naming)}`);
        this.step(name, event);
        return true;
      }
    }
    return false;
  }

  /** Lets a moment pass for what is due within it, an Inform by itself above all; false where nothing is. */
  private wakeSoon(): boolean {
    for (const [name, at] of this.wakes) {
      if (at <= this.now + MOMENT_MICROS && !this.asleep.has(name)) {
        this.now = Math.max(this.now, at);
        this.wakes.delete(name);
        this.step(name, { kind: "tick", now: this.now });
        return true;
      }
    }
    return false;
  }

  /** Delivers an event of the server's disk at once, but a snapshot may take long to load. */
  private later(server: ScriptedServer, make: (now: number) => Event): void {
    const { life } = server;
    const isLoading = server.state?.catchUp.receiving?.loading === true;
    const duration = isLoading ? (this.slowLoads.get(nameOf(server.address)) ?? 0) : 0;
    if (duration === 0) {
      this.local.push({ server, life, make });
    } else {
      this.timers.push(this.now + duration, () => this.local.push({ server, life, make }));
    }
  }

  private takesChunk(name: string): boolean {
    const takes = !this.fullDisks.has(name);
    if (!takes) {
      this.write(`the disk of ${name} refuses the chunk`);
    }
    return takes;
  }

  private arrive(flight: Flight): void {
    const { from, to, header } = flight;
    const message = this.forged.some((filter) => matches(filter, flight)) ? forge(flight.message) : flight.message;
    const state = this.servers.get(to)?.state;
    if (state == null) {
      return;
    }
    this.arrived.push(flight);
    const left = this.failing.get(to) ?? 0;
    if (left > 0 && (message.kind === "prepare" || message.kind === "propose")) {
      this.failing.set(to, left - 1);
      const slot = message.kind === "propose" ? message.slot : message.from;
      const { decided, durable } = state;
      const nack = { kind: "nack", ballot: message.ballot, reason: "failing", promised: durable.promised, decided, slot } as const;
      this.write(`${to} fails ${describeMessage(message, this.naming)}: sends ${describeMessage(nack, this.naming)} to ${from}`);
      this.send({ from: to, to: from, header: headerOf(state), message: nack });
      return;
    }
    this.step(to, { kind: "receive", address: addressOf(from), header, message, now: this.now });
  }

  // ---- time -------------------------------------------------------------------------------------------------------

  /**
   * Lets time pass: ticks for all, wakes where asked for; writes the time before what happened then. A line repeated again and
   * again meanwhile is written once.
   */
  pass(micros: number, asleep: ReadonlySet<string> = new Set()): void {
    const end = this.now + micros;
    const said = new Set<string>();
    this.asleep = asleep;
    while (this.now < end) {
      const wakes = [...this.wakes].filter(([name]) => !asleep.has(name)).map(([, at]) => at);
      const due = Math.max(Math.min(...wakes, this.timers.peek()?.at ?? end), this.now + 1);
      this.now = Math.min(due, this.now - (this.now % this.tickMicros) + this.tickMicros, end);
      const before = this.lines.length;
      for (const name of this.servers.keys()) {
        if (!asleep.has(name)) {
          if ((this.wakes.get(name) ?? Number.POSITIVE_INFINITY) <= this.now) {
            this.wakes.delete(name);
          }
          this.step(name, { kind: "tick", now: this.now });
          this.settle();
        }
      }
      const fresh = this.lines.splice(before).filter((line) => !said.has(line) || !ABOUT_MESSAGE.test(line));
      if (fresh.length > 0) {
        this.lines.push(`-- ${Math.round(this.now / 1000)} ms`, ...fresh);
      }
      for (const line of fresh) {
        said.add(line);
      }
    }
    this.asleep = new Set();
  }
}

/** Gives entries the chain of a log that diverged before them, and a snapshot chunk a wrong byte. */
function forge(message: Message): Message {
  if (message.kind === "snapshotChunk") {
    return { ...message, bytes: message.bytes.map((byte, at) => (at === 0 ? byte ^ 1 : byte)) };
  }
  return message.kind === "catchUpReply" ? { ...message, chain: chainHash(message.chain, message.chain) } : message;
}
