/** Sends lagging peers the decided batches that are only on disk. It must never let a peer's repeated requests pile up reads. */
import type { Address } from "../../paxos/terms/ids.js";
import type { PeerNetwork } from "../../ports/peer-network.js";
import type { Wal } from "../../ports/wal.js";
import type { Lifecycle } from "../lifecycle/lifecycle.js";
import type { ServerEffect } from "../loop/replica-driver.js";

/** The parts of the server that the sender uses. */
export type LogSenderOptions = {
  readonly life: Pick<Lifecycle, "guard" | "fatal">;
  readonly network: Pick<PeerNetwork, "send">;
  readonly storage: { readonly wal: Pick<Wal, "read"> };
};

/** Runs the effect `sendEvicted`, with one read at a time for each peer. */
export class LogSender {
  private readonly options: LogSenderOptions;
  private readonly readingFor = new Set<Address>();

  constructor(options: LogSenderOptions) {
    this.options = options;
  }

  /** Sends nothing if a read for this peer is under way, or if the log has no answer. The peer then asks again. */
  send({ to, header, reply, digests }: Extract<ServerEffect, { kind: "sendEvicted" }>): void {
    const { life, network, storage } = this.options;
    if (this.readingFor.has(to)) {
      return;
    }
    this.readingFor.add(to);
    storage.wal.read(reply.from, digests).then(
      (entries) => {
        this.readingFor.delete(to);
        if (entries !== null) {
          life.guard(() => network.send([to], header, { ...reply, entries }));
        }
      },
      (error: unknown) => life.fatal(error),
    );
  }
}
