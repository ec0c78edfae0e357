/** The addresses of a peer's host name. The last ones that were found stay in use while DNS does not answer. */

import { splitAddress } from "../base/address.js";
import type { Address } from "../paxos/terms/ids.js";
import type { Clock, TimerHandle } from "../ports/clock.js";
import type { PeerTransport } from "../ports/peer-transport.js";

/** The wait after a failed lookup. */
export const LOOKUP_AGAIN_MS = 500;

export type PeerNameOptions = {
  readonly peer: Address;
  readonly clock: Pick<Clock, "after">;
  readonly transport: Pick<PeerTransport, "lookUp">;
  /** The first addresses were found, or one of the known ones is the peer's no more. */
  readonly onMoved: () => void;
  /** Lookups have begun to fail, or work again. */
  readonly onLookup: (isFailing: boolean, text: string) => void;
};

export class PeerName {
  /** Empty until a lookup has succeeded. */
  ips: readonly string[] = [];
  private readonly options: PeerNameOptions;
  private state: "idle" | "asking" | "stopped" = "idle";
  private isFailing = false;
  private timer: TimerHandle | null = null;

  constructor(options: PeerNameOptions) {
    this.options = options;
  }

  /** Looks the name up until that succeeds, even if an old address answers meanwhile: it may be another server's by now. */
  refresh(): void {
    if (this.state !== "idle") {
      return;
    }
    this.state = "asking";
    this.timer?.cancel();
    this.options.transport.lookUp(this.options.peer, (found) =>
      this.settle(() => (found instanceof Error ? this.onFailed(found) : this.onFound(found))),
    );
  }

  stop(): void {
    this.state = "stopped";
    this.timer?.cancel();
  }

  private settle(goOn: () => void): void {
    if (this.state === "asking") {
      goOn(); // still asking, so that a dial that follows does not ask again
      this.state = this.state === "asking" ? "idle" : this.state;
    }
  }

  private onFound(ips: readonly string[]): void {
    const { peer, onLookup, onMoved } = this.options;
    const known = this.ips;
    this.ips = ips;
    if (this.isFailing) {
      this.isFailing = false;
      onLookup(false, `DNS gives an address for ${splitAddress(peer).host} now.`);
    }
    if (known.length === 0 || known.some((old) => !ips.includes(old))) {
      onMoved();
    }
  }

  private onFailed(error: Error): void {
    const { peer, clock, onLookup } = this.options;
    if (!this.isFailing) {
      this.isFailing = true;
      const [last] = this.ips;
      const meanwhile = last === undefined ? "That server cannot be dialled until it does" : `Its last address, ${last}, is used meanwhile`;
      onLookup(true, `DNS gives no address for ${splitAddress(peer).host} (${error.message}). ${meanwhile}.`);
    }
    this.timer = clock.after(LOOKUP_AGAIN_MS, () => this.refresh());
  }
}
