/**
 * The work of one connection that costs far more than the bytes that asked for it: messages to decompress, and HTTP requests. One read
 * can bring thousands of them, so they run a few in each turn of the event loop, in order.
 */
import { Queue } from "../base/queue.ts";
import type { SessionPort } from "./http2/session.ts";

/** No further task begins in a turn after this long. */
const TURN_MS = 1;
/** With more tasks than this, further requests wait in the client. */
const TASKS_HIGH = 256;

export class Backlog {
  private readonly port: Pick<SessionPort, "now" | "defer" | "readOn">;
  /** A task stays here while it runs, so a turn is due exactly while there is one. */
  private readonly tasks = new Queue<() => void>();

  constructor(port: Backlog["port"]) {
    this.port = port;
  }

  get isLong(): boolean {
    return this.tasks.size > TASKS_HIGH;
  }

  /** `task` runs later, also if its stream has ended by then. */
  add(task: () => void): void {
    this.tasks.push(task);
    if (this.tasks.size === 1) {
      this.port.defer(() => this.run());
    }
  }

  private run(): void {
    const endsAt = this.port.now() + TURN_MS;
    do {
      this.tasks.peek()?.();
      this.tasks.shift();
    } while (this.tasks.size > 0 && this.port.now() < endsAt);
    this.port.readOn?.();
    if (this.tasks.size > 0) {
      this.port.defer(() => this.run());
    }
  }
}
