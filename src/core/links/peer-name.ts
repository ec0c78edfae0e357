/** The IP addresses of a peer's host. The last ones that were found stay in use while DNS does not answer. */

import { splitAddress } from "../../base/address.ts";
import type { Address } from "../../paxos/terms/ids.ts";
import type { Clock, TimerHandle } from "../ports/clock.ts";
import type { PeerTransport } from "../ports/peer-transport.ts";

/** The wait between two lookups. */
export const LOOKUP_AGAIN_MS = 500;

export type LinkLog = (level: "info" | "warn", code: "dns" | "wrong-server", text: string) => void;

export type PeerNameOptions = {
  readonly peer: Address;
  readonly clock: Pick<Clock, "after">;
  readonly transport: Pick<PeerTransport, "lookUp">;
  readonly log: LinkLog;
  /** Whether the link is known to end at the peer. */
  readonly isRight: () => boolean;
  /** The first addresses were found, or one of the known ones is the peer's no more. */
  readonly onMoved: () => void;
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

  /** Looks the name up now, and again until the link is right: an address that answers may be another server's by now. */
  refresh(): void {
    if (this.state !== "idle") {
      return;
    }
    const { transport, peer, clock, isRight } = this.options;
    this.state = "asking";
    this.timer?.cancel();
    transport.lookUp(peer, (found) => {
      if (this.state === "asking") {
        Error.isError(found) ? this.onFailed(found) : this.onFound(found); // a dial that follows does not ask again
        this.state = "idle";
        this.timer = clock.after(LOOKUP_AGAIN_MS, () => (this.isFailing || !isRight()) && this.refresh());
      }
    });
  }

  stop(): void {
    this.state = "stopped";
    this.timer?.cancel();
  }

  private onFound(ips: readonly string[]): void {
    const { peer, log, onMoved } = this.options;
    const known = this.ips;
    this.ips = ips;
    if (this.isFailing) {
      this.isFailing = false;
      log("info", "dns", `DNS gives an address for ${splitAddress(peer).host} now.`);
    }
    if (known.length === 0 || known.some((old) => !ips.includes(old))) {
      onMoved();
    }
  }

  private onFailed(error: Error): void {
    const { peer, log } = this.options;
    if (!this.isFailing) {
      this.isFailing = true;
      const [last] = this.ips;
      const meanwhile = last === undefined ? "That server cannot be dialled until it does" : `Its last address, ${last}, is used meanwhile`;
      log("warn", "dns", `DNS gives no address for ${splitAddress(peer).host} (${error.message}). ${meanwhile}.`);
    }
  }
}
