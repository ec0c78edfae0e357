/** One real client in its process, and what its programs need: time, chance, and a way to complain. */
import { nextChance, nextInt, type Prng, splitPrng } from "../../src/base/prng.ts";
import { type Client, type ClientEvent, connect, type RequestOptions, type Store } from "../../src/client/index.ts";
import type { Channel, ChannelEvents, ConnectOptions } from "../../src/grpc/channel.ts";
import { pick } from "../scenario/random.ts";
import { type ClientPlan, WORK_END_MS } from "./plan.ts";
import type { ClientPromise } from "./promises.ts";
import { counted, countOptions } from "./usage.ts";
import { Weather } from "./weather.ts";
import { channelOver } from "./world/channel.ts";
import { type History, ROOT } from "./world/history.ts";
import { FIRST_PORT, PROXY } from "./world/network.ts";
import { PASSWORD } from "./world/operator.ts";
import { ClientProcess } from "./world/process.ts";
import type { Stage } from "./world/stage.ts";

/** Whatever must happen in the end has happened this long after the last trouble. */
const EVENTUALLY_MS = 45_000;
const POLL_MS = 100;
const PASSWORD_MS = 100;

export class Actor {
  readonly stage: Stage;
  readonly history: History;
  readonly plan: ClientPlan;
  readonly weather: Weather;
  readonly process: ClientProcess;
  readonly db: Client;
  /** The keys under ROOT. */
  readonly store: Store<string>;
  readonly listeners = new Set<(event: ClientEvent) => void>();
  /** Its acknowledged writes, each with a `Stage.unique` from the moment of its call. */
  readonly acknowledged: Array<{ readonly called: number; readonly revision: number }> = [];
  /** The leases of all locks and terms that it was given. */
  readonly granted = new Set<string>();
  /** Stops the worker that outlasts its programs. */
  readonly shift = new AbortController();
  /** When a call first succeeded. */
  reachedAt = Number.POSITIVE_INFINITY;
  /** The requests that `observe` was told of. */
  requests = 0;
  /** Until then, calls may wait in its queue behind a burst. */
  queuesUntil = 0;
  /** The time that its password function has taken. */
  passwordMs = 0;
  hasHeardOfBadValue = false;
  /** Programs that have not ended. */
  running = 0;
  isClosed = false;
  private readonly prng: Prng;
  /** A timeout moves a client to the next server. Most must stay where the troubles expect them. */
  private readonly shortestMs: number;

  constructor(stage: Stage, plan: ClientPlan) {
    this.stage = stage;
    this.history = stage.history;
    this.plan = plan;
    this.prng = splitPrng(stage.prng);
    this.shortestMs = this.chance(0.2) ? 2 : 400;
    this.weather = new Weather(stage, plan);
    this.process = new ClientProcess(stage.cluster, splitPrng(stage.prng), (options, events) => this.dial(options, events));
    this.process.clock.setRate(plan.clockPpm);
    const password = this.pick([PASSWORD, () => this.fetchPassword()]);
    const login = stage.plan.tokens && { user: plan.startsAt === 0 ? "root" : "app", password };
    const options = { ...plan.options, login, observe: (event: ClientEvent) => this.observe(event) };
    const db = connect(
      this.servers.map((server) => `127.0.0.1:${FIRST_PORT + server}`),
      countOptions(stage.cluster.tally, options),
    );
    this.db = this.use("Client", db);
    this.store = this.use("Store", this.use("Store", db).namespace(ROOT));
  }

  get servers(): readonly number[] {
    return this.plan.endpoints === "proxy" ? [PROXY] : this.plan.endpoints;
  }

  get now(): number {
    return this.stage.now;
  }

  /** Whether programs should begin further work. */
  get isWorking(): boolean {
    return !this.isClosed && this.now < WORK_END_MS;
  }

  use<T extends object>(kind: string, target: T): T {
    return counted(this.stage.cluster.tally, kind, target);
  }

  /** Starts a program in this process. What it throws ends the run. */
  spawn(program: (actor: Actor) => Promise<void>, afterMs = 0): void {
    this.running++;
    this.process.after(afterMs, () => {
      program(this).then(
        () => this.running--,
        (error: unknown) => this.stage.cluster.monitor.fail(error),
      );
    });
  }

  /** As `kill -9`. The kernel closes its connections. */
  kill(): void {
    this.say("is killed");
    this.stage.cluster.tally.add("client killed");
    this.isClosed = true;
    this.running = 0;
    this.process.host.kill();
    for (const { near } of this.stage.network.wires.filter(({ client }) => client === this.plan.id)) {
      near.close();
    }
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.process.after(ms, resolve));
  }

  pick<const T>(from: readonly T[]): T {
    return pick(this.prng, from);
  }

  chance(share: number): boolean {
    return nextChance(this.prng, share);
  }

  upTo(end: number): number {
    return nextInt(this.prng, 0, end);
  }

  /** Short and long timeouts, and aborts before, within and after a round trip. */
  bounds(): RequestOptions {
    const timeoutMs = this.chance(0.4) ? this.pick([this.shortestMs, 400, 400, 400, 2000, 20_000]) : undefined;
    return { timeoutMs, signal: this.chance(0.12) ? this.signalAfter(this.upTo(this.pick([4, 1000]))) : undefined };
  }

  signalAfter(ms: number): AbortSignal {
    const controller = new AbortController();
    this.process.after(ms, () => controller.abort("aborted by the program"));
    return controller.signal;
  }

  say(text: string): void {
    this.stage.say(`c${this.plan.id} ${text}`);
  }

  demand(promise: ClientPromise, holds: boolean, what: string): void {
    this.stage.demand(promise, holds, `c${this.plan.id}: ${what}`);
  }

  /** Calls `look` again and again for `ms`, or until it returns false or the work ends. */
  async poll(ms: number, look: () => boolean): Promise<void> {
    for (const end = this.now + ms; look() && this.isWorking && this.now < end;) {
      await this.sleep(POLL_MS);
    }
  }

  /** Waits until `holds` is true, which it must be some time after the last trouble. */
  async eventually(promise: ClientPromise, holds: () => boolean, what: string): Promise<void> {
    const from = this.now;
    const hasTime = (): boolean => this.now < Math.max(from, this.stage.troublesEndAt) + EVENTUALLY_MS;
    while (!this.isClosed && !holds() && hasTime()) {
      await this.sleep(POLL_MS);
    }
    this.demand(promise, this.isClosed || holds(), what);
  }

  private fetchPassword(): Promise<string> {
    this.passwordMs += PASSWORD_MS;
    return this.sleep(PASSWORD_MS).then(() => PASSWORD);
  }

  private dial(options: ConnectOptions, events: ChannelEvents): Channel {
    const server = options.port - FIRST_PORT;
    this.demand(
      "only discover dials other members",
      this.plan.options.discover ?? this.servers.includes(server),
      `it dials ${options.port}`,
    );
    return channelOver(this.stage.network.dial(this.process, { client: this.plan.id, server }), this.process, options, events);
  }

  private observe(event: ClientEvent): void {
    this.say(
      `  ${Object.values(event)
        .map((value) => (typeof value === "number" ? Math.round(value) : value))
        .join(" ")}`,
    );
    this.requests += Number(event.kind === "request");
    this.hasHeardOfBadValue ||= event.kind === "background-error" && event.error.code === "bad-value";
    if (event.kind === "background-error" && ["refused", "no-space"].includes(event.error.code)) {
      this.stage.cluster.tally.add(`loop waited out ${event.error.code}`);
    }
    for (const listener of this.listeners) {
      listener(event);
    }
  }
}
