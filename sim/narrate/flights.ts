/**
 * Finds the step that sent a message which arrives or is lost. Messages carry no number, and some vanish unreported. So of several equal
 * ones it takes the oldest that is not overdue, judged by the link's last message.
 */
import type { Message } from "../../src/paxos/terms/message.ts";
import { describeMessage } from "../../src/paxos/views/describe.ts";
import { NAMING } from "./words.ts";

/** Different messages that are remembered, and copies of each. Older ones arrive without an arrow. */
const MESSAGES_MAX = 50_000;
const COPIES_MAX = 16;
/** A message is overdue after this multiple of the time that the last one took. */
const OVERDUE = 2;

type Link = { readonly from: number; readonly to: number };
type Sending = { readonly id: number; readonly at: number };
/** The copies that are under way, and the last one that arrived, which the network may deliver again. */
type Copies = { readonly flying: Sending[]; arrived?: Sending };

export class Flights {
  private copies = new Map<string, Copies>();
  private older = new Map<string, Copies>();
  private readonly delays = new Map<string, number>();

  sent(sending: Sending, link: Link, message: Message): void {
    const key = keyOf(link, message);
    const copies = this.find(key) ?? { flying: [] };
    if (copies.flying.push(sending) > COPIES_MAX) {
      copies.flying.shift();
    }
    if (this.copies.set(key, copies).size >= MESSAGES_MAX / 2) {
      [this.older, this.copies] = [this.copies, new Map()];
    }
  }

  /** Most messages are lost as they are sent, so this takes the newest copy. */
  lost(link: Link, message: Message): number | undefined {
    return this.find(keyOf(link, message))?.flying.pop()?.id;
  }

  delivered(at: number, link: Link, message: Message): number | undefined {
    const copies = this.find(keyOf(link, message));
    const delay = this.delays.get(keyOf(link)) ?? Number.POSITIVE_INFINITY;
    // Index -1 is the newest copy, which is taken if all are overdue.
    const [sending] =
      copies?.flying.splice(
        copies.flying.findIndex((one) => at - one.at <= OVERDUE * delay),
        1,
      ) ?? [];
    if (copies !== undefined && sending !== undefined) {
      copies.arrived = sending;
      this.delays.set(keyOf(link), at - sending.at);
    }
    return copies?.arrived?.id;
  }

  private find(key: string): Copies | undefined {
    return this.copies.get(key) ?? this.older.get(key);
  }
}

function keyOf({ from, to }: Link, message?: Message): string {
  return `${from} ${to} ${message === undefined ? "" : describeMessage(message, NAMING)}`;
}
