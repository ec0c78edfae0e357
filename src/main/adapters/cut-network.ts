/**
 * A peer network that can be cut off from some peers, for trying out faults. A cut blocks both directions without help from the other side.
 * It must never change or delay other messages.
 */

import type { LinkFlow, PeerEvents, PeerNetwork } from "../../core/ports/peer-network.ts";
import type { Address } from "../../paxos/terms/ids.ts";
import type { Header, Message } from "../../paxos/terms/message.ts";

export class CutNetwork implements PeerNetwork {
  private readonly inner: PeerNetwork;
  /** The peers that the server wants to be connected to. */
  private readonly wanted = new Set<Address>();
  private away: ReadonlySet<string> = new Set();
  private isStarted = false;

  constructor(inner: PeerNetwork) {
    this.inner = inner;
  }

  /** From now on `peers` cannot be reached, and all others can. */
  cutFrom(peers: readonly string[]): void {
    const before = this.away;
    this.away = new Set(peers);
    for (const peer of this.isStarted ? this.wanted : []) {
      if (this.away.has(peer)) {
        this.inner.forget(peer);
      } else if (before.has(peer)) {
        this.inner.dial(peer);
      }
    }
  }

  async start(peers: readonly Address[], events: PeerEvents): Promise<void> {
    for (const peer of peers) {
      this.wanted.add(peer);
    }
    this.isStarted = true;
    const onMessage = (peer: Address, header: Header, message: Message): void => {
      if (!this.away.has(peer)) {
        events.onMessage(peer, header, message);
      }
    };
    await this.inner.start(this.reachable(peers), {
      onConnected: (peer) => events.onConnected(peer),
      onGone: (peer) => events.onGone(peer),
      onMessage,
      onTransfer: (peer) => events.onTransfer?.(peer),
      onRefused: (...refusal) => events.onRefused(...refusal),
    });
  }

  dial(peer: Address): void {
    this.wanted.add(peer);
    if (!this.away.has(peer)) {
      this.inner.dial(peer);
    }
  }

  forget(peer: Address): void {
    this.wanted.delete(peer);
    this.inner.forget(peer);
  }

  send(to: readonly Address[], header: Header, message: Message): void {
    this.inner.send(to, header, message); // peers that are cut off have no stream, so they get nothing
  }

  flow(peer: Address): LinkFlow {
    return this.inner.flow(peer);
  }

  batchBytes(peer: Address): number {
    return this.inner.batchBytes(peer);
  }

  stop(): Promise<void> {
    return this.inner.stop();
  }

  private reachable(peers: readonly Address[]): readonly Address[] {
    return peers.filter((peer) => !this.away.has(peer));
  }
}
