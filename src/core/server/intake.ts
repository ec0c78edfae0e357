/**
 * Routes the messages of other servers: forwarded writes to the proposals, lease questions to the leases, and the rest to
 * the replica, unless fail_rate drops them. It never repeats the protocol's checks. It does refuse unreadable commands,
 * because the protocol never looks into a batch.
 */
import { MalformedBytes } from "../../base/bytes.ts";
import { isKnownPeer, isNamed } from "../../paxos/replica.ts";
import type { Batch } from "../../paxos/terms/batch.ts";
import type { Address } from "../../paxos/terms/ids.ts";
import type { Header, Message } from "../../paxos/terms/message.ts";
import { checkBatch } from "../kv/operations/command.ts";
import type { Clock } from "../ports/clock.ts";
import type { PeerEvents } from "../ports/peer-network.ts";
import type { Backlog } from "./bandwidth/backlog.ts";
import type { LinkHandover } from "./bandwidth/link-handover.ts";
import type { Leases } from "./lease/leases.ts";
import type { Lifecycle } from "./lifecycle/lifecycle.ts";
import type { FailRate } from "./loop/fail-rate.ts";
import type { MessageLog } from "./loop/message-log.ts";
import type { ReplicaDriver } from "./loop/replica-driver.ts";
import type { Notices } from "./monitors/notices.ts";
import type { Proposals } from "./requests/proposals.ts";

export type IntakeOptions = {
  readonly clock: Pick<Clock, "nowMicros">;
  readonly life: Pick<Lifecycle, "guard">;
  readonly driver: Pick<ReplicaDriver, "replica" | "deliver" | "send">;
  readonly proposals: Pick<Proposals, "coordinates" | "onConnected" | "onForward" | "onForwardReply">;
  readonly leases: Pick<Leases, "onConnected" | "onMessage">;
  readonly backlog: Pick<Backlog, "onReport">;
  readonly linkHandover: Pick<LinkHandover, "onReport">;
  readonly notices: Pick<Notices, "peerRefused" | "unreadable">;
  readonly failRate: FailRate;
  readonly messageLog: MessageLog | null;
};

/** Messages that this layer handles itself: the protocol knows nothing of them. */
type ServerMessage = Extract<Message, { readonly kind: "forward" | "forwardReply" | "leaseAsk" | "leaseAnswer" | "linkReport" }>;

function isOfServer(message: Message): message is ServerMessage {
  const { kind } = message;
  return kind === "forward" || kind === "forwardReply" || kind === "leaseAsk" || kind === "leaseAnswer" || kind === "linkReport";
}

const NONE: readonly Batch[] = [];

export class Intake implements PeerEvents {
  private readonly options: IntakeOptions;

  constructor(options: IntakeOptions) {
    this.options = options;
  }

  onConnected(peer: Address): void {
    const { life, driver, proposals, leases } = this.options;
    life.guard(() => {
      driver.deliver({ kind: "connected", address: peer });
      proposals.onConnected(peer);
      leases.onConnected(peer);
    });
  }

  onGone(peer: Address): void {
    const { life, driver } = this.options;
    life.guard(() => driver.deliver({ kind: "peerGone", address: peer }));
  }

  onTransfer(peer: Address): void {
    const { life, driver } = this.options;
    life.guard(() => driver.deliver({ kind: "transfer", address: peer }));
  }

  onMessage(peer: Address, header: Header, message: Message): void {
    this.options.life.guard(() => this.receive(peer, header, message));
  }

  onRefused(peer: Address | null, reason: string, hasOtherSecret = false): void {
    const { life, driver, clock, notices } = this.options;
    notices.peerRefused(peer, reason, clock.nowMicros());
    life.guard(() => driver.deliver({ kind: "peerRefused", address: peer, reason, hasOtherSecret }));
  }

  /** Whether all commands in `message` can be read; if not, the sender is logged. */
  private isReadable(peer: Address, message: Message): boolean {
    try {
      for (const { kind, payload } of batchesIn(message)) {
        if (kind === "commands") {
          checkBatch(payload);
        }
      }
      return true;
    } catch (error) {
      if (!(error instanceof MalformedBytes)) {
        throw error;
      }
      this.options.notices.unreadable(peer, this.options.clock.nowMicros());
      return false;
    }
  }

  private serve(peer: Address, message: ServerMessage): void {
    const { proposals, leases, backlog, linkHandover } = this.options;
    switch (message.kind) {
      case "linkReport":
        return (proposals.coordinates ? linkHandover : backlog).onReport(peer, message);
      case "forward":
        return proposals.onForward(peer, message);
      case "forwardReply":
        return proposals.onForwardReply(peer, message);
      default:
        return leases.onMessage(peer, message);
    }
  }

  private receive(peer: Address, header: Header, message: Message): void {
    const { driver, failRate, messageLog } = this.options;
    if (isOfServer(message)) {
      if (isKnownPeer(driver.replica, header, peer)) {
        messageLog?.received(peer, message, "deliver");
        this.serve(peer, message);
      }
      return;
    }
    if (!this.isReadable(peer, message)) {
      return;
    }
    // Until our identity is synced no message may carry it, not even a Nack(failing).
    const verdict = isNamed(driver.replica) ? failRate.judge(message) : "deliver";
    messageLog?.received(peer, message, verdict);
    if (verdict === "deliver") {
      driver.deliver({ kind: "receive", address: peer, header, message });
    } else if (verdict !== "ignore") {
      driver.send(peer, verdict);
    }
  }
}

/** The batches that this server would accept or learn from the message. */
function batchesIn(message: Message): readonly Batch[] {
  switch (message.kind) {
    case "propose":
      return [message.batch];
    case "promise":
      return message.entries.map(({ batch }) => batch);
    case "catchUpReply":
      return message.entries;
    default:
      return NONE;
  }
}
