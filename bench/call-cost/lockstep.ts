/**
 * Runs real servers one at a time and in a fixed order, on clocks that move only when they are told to. So a server does the same work
 * however busy the machine is, and under valgrind too. lockstep.c is the servers' side.
 */
import assert from "node:assert/strict";
import { closeSync, existsSync, openSync, readdirSync, readFileSync, readSync, writeSync } from "node:fs";
import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";
import { until } from "../../test/support/wait.ts";

const ORDERS = { step: 0n, start: 1n, stop: 2n } as const;
const NANOS_A_MILLI = 1e6;
const SIGNAL_MS = 10;
/** A start under valgrind, on a busy machine. */
const PATIENCE_MS = 600_000;

export class SteppedServer {
  readonly pid: number;
  private readonly orders: number;
  private readonly reports: number;
  private readonly report = new BigInt64Array(3);
  private nowMs = 0;

  private constructor(folder: string, pid: number) {
    this.pid = pid;
    this.reports = openSync(`${folder}/${pid}.reports`, "r");
    this.orders = openSync(`${folder}/${pid}.orders`, "w");
    this.awaitReport();
  }

  static async attach(folder: string, pid: number): Promise<SteppedServer> {
    await until("a server's first sleep", () => existsSync(`${folder}/${pid}.orders`) || !existsSync(`/proc/${pid}`) || null, PATIENCE_MS);
    return new SteppedServer(folder, pid);
  }

  /** Bytes since the start, by all threads. */
  get totals(): { readonly malloc: number; readonly copied: number } {
    return { malloc: Number(this.report[1]), copied: Number(this.report[2]) };
  }

  /** Whether a thread runs, or waits for the disk. */
  get isBusy(): boolean {
    const tasks = `/proc/${this.pid}/task`;
    try {
      return readdirSync(tasks).some((task) => /\) [RDt] /.test(readFileSync(`${tasks}/${task}/stat`, "utf8")));
    } catch {
      return existsSync(tasks); // a thread has just ended
    }
  }

  /** Lets the server run until it would sleep. Returns whether it had work. */
  step(nowMs: number): boolean {
    const [wakes] = this.report;
    this.order("step", nowMs - this.nowMs);
    this.nowMs = nowMs;
    return this.report[0] !== wakes;
  }

  /** Lets the server handle a signal, while its clock stands still. */
  async signal(signal: NodeJS.Signals): Promise<void> {
    process.kill(this.pid, signal);
    do {
      await sleep(SIGNAL_MS);
    } while (this.isBusy || this.step(this.nowMs));
  }

  /** `start` and `stop` are for valgrind's count. */
  order(kind: keyof typeof ORDERS, millis = 0): void {
    writeSync(this.orders, BigInt64Array.of(BigInt(Math.round(millis * NANOS_A_MILLI)), ORDERS[kind]));
    this.awaitReport();
  }

  close(): void {
    closeSync(this.orders);
    closeSync(this.reports);
  }

  private awaitReport(): void {
    assert.equal(readSync(this.reports, this.report), this.report.byteLength, "a server has ended");
  }
}

export class Lockstep {
  /** The servers that run, in their order. */
  servers: readonly SteppedServer[] = [];
  /** Whether a step also waits for the server's other threads. That is slow, and a warm-up does not need it. */
  isExact = true;
  private nowMs = 0;

  /** Moves the clocks, and runs the servers until none has work. */
  async pass(millis: number): Promise<void> {
    this.nowMs += millis;
    for (let hadWork = true; hadWork;) {
      await nextTurn(); // the client reads and writes
      hadWork = false;
      for (const server of this.servers) {
        if (server.step(this.nowMs)) {
          hadWork = true;
          while (this.isExact && server.isBusy) {
            await sleep(1);
          }
        }
      }
    }
  }

  /** Runs the servers until `work` is done. Whenever all of them wait, `millis` pass. */
  async run<T>(work: Promise<T>, millis = 0): Promise<T> {
    let isDone = false;
    void Promise.allSettled([work]).then(() => {
      isDone = true;
    });
    for (const end = performance.now() + PATIENCE_MS; !isDone; await this.pass(millis)) {
      assert.ok(performance.now() < end, "the servers do not answer");
    }
    return work;
  }
}
