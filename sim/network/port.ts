/**
 * The PeerNetwork port of one life of a server: the production links, on simulated connections. Its callbacks run in the server's process:
 * never once it is dead, and later if it is paused.
 */
import { EMPTY_BYTES } from "../../src/base/bytes.ts";
import { type Call, type InboundStream, PeerLinks, type PeerLinksOptions } from "../../src/core/links/peer-links.ts";
import type { Clock } from "../../src/core/ports/clock.ts";
import type { PeerEvents } from "../../src/core/ports/peer-network.ts";
import type { PeerTransport } from "../../src/core/ports/peer-transport.ts";
import { encodeEnvelope } from "../../src/paxos/codec/message-codec.ts";
import type { Address } from "../../src/paxos/terms/ids.ts";
import type { Hello } from "../../src/paxos/terms/message.ts";
import { MICROS_A_MILLI } from "../engine/engine.ts";
import type { Host } from "../engine/host.ts";
import { Connection, type Receiver } from "./connection.ts";
import type { Fabric } from "./link.ts";

type LinkClock = Pick<Clock, "nowMicros" | "after">;

/** The port's process and its access to the network. */
export type SimPortOptions = {
  readonly fabric: Fabric;
  readonly host: Host;
  readonly self: Address;
  readonly suspectMs: number;
  /** The number of the server that has this name. */
  readonly indexOf: (peer: Address) => number;
  readonly buffers: PeerLinksOptions["buffers"];
  /** From now on the server can be dialled. */
  readonly listen: (port: SimPort) => void;
};

export class SimPort extends PeerLinks implements Receiver {
  readonly host: Host;
  /** Whether its secret differs from that of its callers. Its own calls are not affected. */
  hasOtherSecret = (): boolean => false;
  private readonly sim: SimPortOptions;

  constructor(options: SimPortOptions) {
    const clock = trueTime(options);
    const { host, self, suspectMs, buffers } = options;
    super({ transport: transportOf(options, clock), clock, suspectMs, self, buffers, run: `${host.index} ${host.life}`, log: () => {} });
    this.sim = options;
    this.host = options.host;
  }

  override start(peers: readonly Address[], events: PeerEvents): Promise<void> {
    const { engine, tally } = this.sim.fabric;
    if (!this.host.alive) {
      return new Promise(() => {});
    }
    this.sim.listen(this);
    engine.stir();
    return super.start(peers, {
      onConnected: (peer) => events.onConnected(peer),
      onMessage: (peer, header, message) => events.onMessage(peer, header, message),
      onTransfer: (peer) => events.onTransfer?.(peer),
      onRefused: (...refusal) => events.onRefused(...refusal),
      onGone: (peer) => {
        tally.add("net gone");
        events.onGone(peer);
      },
    });
  }

  override accept(call: Call): InboundStream {
    if (!this.hasOtherSecret()) {
      return super.accept(call);
    }
    const reason = "the secrets differ";
    call.end({ kind: "turned-away", reason });
    this.turnedAway(call.from, reason, true);
    return { isNamed: false, receive: () => {}, onPiece: () => {}, refuse: () => {} };
  }

  override stop(): Promise<void> {
    this.sim.fabric.engine.stir();
    return this.host.alive ? super.stop() : new Promise(() => {});
  }
}

function transportOf({ fabric, host, indexOf }: SimPortOptions, clock: LinkClock): PeerTransport {
  const { names, tally, speeds } = fabric;
  let hello: Hello | undefined;
  return {
    encode(header, message) {
      hello = message.kind === "hello" ? message : hello;
      return [encodeEnvelope(header, message), EMPTY_BYTES];
    },
    lookUp(peer, done) {
      const { found, micros } = names.lookUp(host.index, indexOf(peer));
      if (found instanceof Error) {
        tally.add("net lookup failed");
      }
      micros === 0 ? done(found) : clock.after(micros / MICROS_A_MILLI, () => done(found));
    },
    open(dial, events) {
      const occupant = names.occupantOf(dial.ips[0] ?? "");
      const link = typeof occupant === "number" ? fabric.link(host.index, occupant) : null;
      const connection = new Connection({ host, dial, link, isMisdirected: occupant !== indexOf(dial.peer), events, hello: () => hello });
      connection.timeout = clock.after(dial.timeoutMs, () => connection.onEnd({ kind: connection.hasReached ? "slow" : "unreached" }));
      link?.dial(connection);
      if (occupant === "stranger") {
        // The worst kind: it has our secret and the name that was dialled, so it takes the stream.
        tally.add("net stranger");
        host.after(2 * speeds.linkMax, () => {
          connection.onOpen();
          connection.onAnswer("stranger");
        });
      }
      return connection;
    },
  };
}

/** A callback that a pause has held may come after its cancellation: it must not run then. */
function trueTime({ fabric: { engine }, host }: SimPortOptions): LinkClock {
  return {
    nowMicros: () => engine.now,
    after(millis, callback) {
      let isDue = true;
      host.after(millis * MICROS_A_MILLI, () => {
        if (isDue) {
          engine.stir();
          callback();
        }
      });
      const cancel = (): void => {
        isDue = false;
      };
      return { cancel };
    },
  };
}
