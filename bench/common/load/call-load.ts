/** Unary calls of a job: what each asks, and when the next one leaves. */
import { randomInt } from "node:crypto";
import { nextChance, nextInt, type Prng, seedPrng } from "../../../src/base/prng.ts";
import { Call, type Method } from "./call.ts";
import { Connection } from "./connection.ts";
import { FreshGets, TxnPuts } from "./etcd-messages.ts";
import type { Job } from "./job.ts";
import type { Load } from "./load.ts";
import { APIS, Gets, Puts } from "./messages.ts";
import { openEncrypted, openPlain } from "./socket.ts";
import type { Tally } from "./tally.ts";

export type CallHooks = {
  /** Gets each call with a right answer, also one that has `missed`. By default those that have not are counted. */
  readonly onGood?: (call: Call) => void;
  /** May change a call whose key and method are chosen, before it is sent. */
  readonly onChosen?: (call: Call) => void;
};

export class CallLoad implements Load {
  readonly ready: Promise<unknown>;
  private readonly job: Job;
  private readonly tally: Tally;
  private readonly onGood: (call: Call) => void;
  private readonly onChosen: CallHooks["onChosen"];
  private readonly connections: readonly Connection[];
  private readonly put: Method;
  private readonly get: Method;
  private readonly prng: Prng;
  private timer: NodeJS.Timeout | undefined;
  private sending = true;
  private onIdle: () => void = () => {};
  private nextKey = 0;

  constructor(job: Job, tally: Tally, { onGood, onChosen }: CallHooks = {}) {
    const { api, work, valueBytes, ports } = job;
    this.job = job;
    this.tally = tally;
    this.onGood = onGood ?? ((call) => call.missed || tally.good(call.sentAt));
    this.onChosen = onChosen;
    this.prng = seedPrng(job.seed ?? randomInt(2 ** 32));
    const isGuarded = work === "txn-puts" || (work === "production" && job.measureMs > 0);
    this.put = isGuarded ? new TxnPuts(valueBytes) : new Puts(APIS[api], valueBytes);
    this.get = work === "production" ? new FreshGets(valueBytes) : new Gets(APIS[api], valueBytes);
    const open = job.isEncrypted ? openEncrypted : openPlain;
    const events = {
      onDone: (connection: Connection, call: Call) => this.done(connection, call),
      onLost: (_: Connection, reason: string) => this.fail(reason),
    };
    this.connections = Array.from(
      { length: job.connections },
      (_, i) => new Connection((reader) => open(ports[i % ports.length] as number, reader), events, job),
    );
    this.ready = Promise.all(this.connections.map((connection) => connection.ready));
  }

  get open(): number {
    return this.connections.reduce((sum, connection) => sum + connection.open, 0);
  }

  start(): void {
    this.sending = true;
    if (this.job.everyMs !== undefined) {
      this.sendEvery(this.job.everyMs);
      return;
    }
    for (const [i, connection] of this.connections.entries()) {
      for (let stream = 0; stream < this.job.streams; stream++) {
        this.next(connection, new Call(i * this.job.streams + stream, this.put));
      }
      connection.flush();
    }
  }

  /** Does not wait after a fault, since some calls then never get an answer. */
  async finish(): Promise<void> {
    clearInterval(this.timer);
    this.sending = this.job.measureMs === 0; // until each key is written
    if (this.job.fault === undefined && this.open > 0) {
      await new Promise<void>((resolve) => {
        this.onIdle = resolve;
      });
    }
  }

  close(): void {
    this.sending = false;
    clearInterval(this.timer);
    for (const connection of this.connections) {
      connection.close();
    }
  }

  /** If the timer fires late, the missed calls are sent at once. */
  private sendEvery(ms: number): void {
    const from = performance.now();
    let sent = 0;
    this.timer = setInterval(() => {
      const alive = this.connections.filter((connection) => connection.reading);
      for (; alive.length > 0 && sent * ms < performance.now() - from; sent++) {
        const connection = alive[sent % alive.length] as Connection;
        this.next(connection, new Call(sent, this.put));
        connection.flush();
      }
    }, ms);
  }

  /** Sends the next call in the place of one that is done. */
  private next(connection: Connection, call: Call): void {
    const { keys, putShare, measureMs, work } = this.job;
    if (measureMs === 0) {
      if (this.nextKey === keys) {
        return;
      }
      call.key = this.nextKey++;
    } else {
      call.key = work === "txn-puts" ? call.slot : keys === 1 ? 0 : nextInt(this.prng, 0, keys);
      call.method = putShare === 1 || (putShare > 0 && nextChance(this.prng, putShare)) ? this.put : this.get;
    }
    call.missed = false;
    this.onChosen?.(call);
    call.sentAt = performance.now();
    connection.send(call);
  }

  private done(connection: Connection, call: Call): void {
    if (call.fault !== null && this.job.mayFail === true) {
      this.tally.failures++;
    } else if (call.fault !== null) {
      this.fail(call.fault);
    } else {
      this.tally.puts += call.method.isPut && !call.missed ? 1 : 0;
      this.onGood(call);
    }
    if (this.sending && this.job.everyMs === undefined) {
      this.next(connection, call);
    }
    if (connection.open === 0 && this.open === 0) {
      this.onIdle();
    }
  }

  private fail(reason: string): void {
    if (this.job.fault === undefined) {
      this.tally.fail(reason);
    }
  }
}
