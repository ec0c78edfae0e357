/**
 * Runs bcrypt off the event loop, in one thread that exists only while it is needed. The addresses of clients take turns, so one that
 * sends many passwords delays mostly itself.
 */
import { once } from "node:events";
import type { Worker } from "node:worker_threads";
import type { BcryptJob } from "./bcrypt-worker.js";

/** An idle thread ends after this, and gives back its 10 MB. */
const IDLE_MS = 30_000;

/** Makes one hash. */
export type Bcrypt = (job: BcryptJob) => Promise<string>;

export class BcryptThread {
  /** The waiting tasks of each address, in the order of their turns. */
  private readonly queues = new Map<string, Array<() => Promise<void>>>();
  private worker: Worker | null = null;
  private isWorking = false;
  private idle: NodeJS.Timeout | undefined;

  /** Runs `task` alone, when it is the turn of `origin`. The caller bounds the tasks that wait. */
  inTurn<T>(origin: string, task: (bcrypt: Bcrypt) => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const queue = this.queues.get(origin) ?? [];
      this.queues.set(origin, queue);
      queue.push(() => task((job) => this.bcrypt(job)).then(resolve, reject));
      if (!this.isWorking) {
        void this.work();
      }
    });
  }

  /** Ends the thread. A hash that it is making is rejected; a later one starts it again. */
  stop(): void {
    clearTimeout(this.idle);
    void this.worker?.terminate();
    this.worker = null;
  }

  private async work(): Promise<void> {
    this.isWorking = true;
    clearTimeout(this.idle);
    // The iterator also visits entries that are added meanwhile.
    for (const [origin, queue] of this.queues) {
      await queue.shift()?.();
      this.queues.delete(origin);
      if (queue.length > 0) {
        this.queues.set(origin, queue);
      }
    }
    this.isWorking = false;
    this.idle = setTimeout(() => this.stop(), IDLE_MS).unref();
  }

  private async bcrypt(job: BcryptJob): Promise<string> {
    const { Worker } = process.getBuiltinModule("node:worker_threads"); // on demand: it would delay each start
    // The flags of a program that embeds the server are not for this thread.
    this.worker ??= new Worker(new URL("./bcrypt-worker.js", import.meta.url), { execArgv: [], env: {} });
    const { worker } = this;
    const ended = new AbortController();
    const onExit = (): void => ended.abort();
    worker.once("exit", onExit).ref();
    worker.postMessage(job);
    try {
      const [hash] = await once(worker, "message", { signal: ended.signal });
      return hash;
    } catch (error) {
      this.stop();
      throw error;
    } finally {
      worker.off("exit", onExit).unref();
    }
  }
}
