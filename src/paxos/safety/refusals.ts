/**
 * The reasons for refusing a message, and the alarm that most of them raise. Correct servers never cause that alarm, so the simulator
 * treats it as a violation. A bad message must never stop the server: assertions are only for our own state.
 */
import { notice, type Outbox } from "../terms/outbox.ts";
import type { Peer, ReplicaState } from "../terms/state.ts";

/** The alarm's code in the server's log. */
export const ALARM = "refused-message";

/**
 * The log text for each reason, which completes "ADDRESS sent a message that".
 * Null means that correct servers can cause this refusal too, so it is counted but not logged.
 */
const REFUSALS = {
  /** The sender belongs to another cluster, has not sent a Hello, or is not a member. */
  sender: null,
  /** The message is a reply, but we have no matching request open with its sender. */
  unasked: null,
  ballot: "uses the ballot of another replica",
  round:
    "names a round far above all that are known here. If this persists after its restart, its disk holds that round for good: " +
    "set its data directory aside and start it with an empty one",
  value: "contradicts a value that was decided, or proposed in the same ballot (invariants 1 and 6)",
  parts: "contradicts the other parts of the same Promise (invariant 32)",
  entry: "reports a value that its promise rules out (invariant 34)",
  nack: "refuses a ballot in favour of a lower one",
} as const satisfies Record<string, string | null>;

export type Refusal = keyof typeof REFUSALS;

/** Counts a refused message. If no correct server would send it, also logs an error, once per sender and reason. */
export function refuse(state: ReplicaState, out: Outbox, peer: Peer, refusal: Refusal): void {
  state.refused.set(refusal, (state.refused.get(refusal) ?? 0) + 1);
  const text = REFUSALS[refusal];
  if (text !== null) {
    notice(state, out, "error", ALARM, `${peer.address} sent a message that ${text}. It was refused.`);
  }
}
