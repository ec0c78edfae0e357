/** Sends lagging peers the decided batches that are only on disk. It must never let a peer's repeated requests pile up reads. */
import { PARTS_AHEAD_MAX } from "../../../paxos/replica.ts";
import type { Address } from "../../../paxos/terms/ids.ts";
import type { PeerNetwork } from "../../ports/peer-network.ts";
import type { Wal } from "../../ports/wal.ts";
import type { Lifecycle } from "../lifecycle/lifecycle.ts";
import type { ServerEffect } from "../loop/replica-driver.ts";

/** The parts of the server that the sender uses. */
export type LogSenderOptions = {
  readonly life: Pick<Lifecycle, "guard" | "fatal">;
  readonly network: Pick<PeerNetwork, "send">;
  readonly storage: { readonly wal: Pick<Wal, "read"> };
};

type Wanted = Extract<ServerEffect, { kind: "sendEvicted" }>;

/** Runs the effect `sendEvicted`, with one read at a time for each peer. */
export class LogSender {
  private readonly options: LogSenderOptions;
  /** For each peer, oldest first. The first one is being read. */
  private readonly queues = new Map<Address, Wanted[]>();

  constructor(options: LogSenderOptions) {
    this.options = options;
  }

  /** Sends nothing if that reply or too many others wait already, or if the log has no answer. The peer then asks again. */
  send(wanted: Wanted): void {
    const queue = this.queues.get(wanted.to);
    if (queue === undefined) {
      this.serve(wanted).catch((error: unknown) => this.options.life.fatal(error));
    } else if (queue.length < PARTS_AHEAD_MAX && queue.every(({ reply }) => reply.from !== wanted.reply.from)) {
      queue.push(wanted);
    }
  }

  private async serve(first: Wanted): Promise<void> {
    const { life, network, storage } = this.options;
    const queue = [first];
    this.queues.set(first.to, queue);
    while (queue[0] !== undefined) {
      const { to, header, reply, digests } = queue[0];
      const entries = await storage.wal.read(reply.from, digests);
      if (entries === null) {
        break;
      }
      life.guard(() => network.send([to], header, { ...reply, entries: [...entries, ...reply.entries] }));
      queue.shift();
    }
    this.queues.delete(first.to);
  }
}
