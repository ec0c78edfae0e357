/**
 * Puts the clocks of several servers on one axis, as NTP does: a message cannot arrive before it left, so one in each direction bounds how far
 * two clocks are apart. It must never hide how wide the bounds are.
 */
import type { Moment, TraceResponse } from "../../../../src/api/gen/recording_pb.ts";

/** How far a server's clock is ahead of the reference, in microseconds. */
export type Offset = {
  readonly us: number;
  /** It may be this much more or less; null where messages came in one direction only. */
  readonly errorUs: number | null;
};

/** The offset of each trace's clock from that of `reference`; none for a server that shares no message with it. */
export function offsetsFrom(reference: TraceResponse, traces: readonly TraceResponse[]): ReadonlyMap<bigint, Offset> {
  const bounds = traces.map((trace) => ({ id: trace.replicaId, ...boundsOf(reference, trace) }));
  const whole = bounds.filter(({ low, high }) => Number.isFinite(low) && Number.isFinite(high));
  /** A typical upper bound on a message's travel time: the best guess for a server with messages in one direction only. */
  const wayUs = whole.length === 0 ? 0 : Math.min(...whole.map(({ low, high }) => Math.abs(high - low) / 2));
  const offsets = new Map<bigint, Offset>([[reference.replicaId, { us: 0, errorUs: 0 }]]);
  for (const { id, low, high } of bounds) {
    if (Number.isFinite(low) && Number.isFinite(high)) {
      offsets.set(id, { us: (low + high) / 2, errorUs: Math.abs(high - low) / 2 });
    } else if (Number.isFinite(low) || Number.isFinite(high)) {
      offsets.set(id, { us: Number.isFinite(high) ? high - wayUs : low + wayUs, errorUs: null });
    }
  }
  return offsets;
}

/** The offset of `other` from `reference` lies between these. */
function boundsOf(reference: TraceResponse, other: TraceResponse): { readonly low: number; readonly high: number } {
  const there = waysOf(reference, other); // received - offset >= sent
  const back = waysOf(other, reference); // received >= sent - offset
  return { low: -Math.min(...back), high: Math.min(...there) };
}

/** How long each kind of message took from `from` to `to`, each end by its own clock. */
function waysOf(from: TraceResponse, to: TraceResponse): readonly number[] {
  return to.moments.flatMap((received) => {
    const sent =
      received.step === "received" && received.peer === from.replicaId
        ? from.moments.find((moment) => isSentTo(moment, received.message, to.replicaId))
        : undefined;
    return sent === undefined ? [] : [Number(received.atUs - sent.atUs)];
  });
}

/** Whether this is the sending of such a message to that server, or to all. */
export function isSentTo({ step, message, peer }: Pick<Moment, "step" | "message" | "peer">, wanted: string, server: bigint): boolean {
  return step === "sent" && message === wanted && (peer === server || peer === 0n);
}
