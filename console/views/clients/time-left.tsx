/** How long a lease lives on if its client is silent from now on. */
import type { JSX } from "preact";
import type { LeaseEntry } from "../../../src/api/gen/clients_pb.ts";

const WIDTH = 72;

export function TimeLeft({ lease }: { readonly lease: LeaseEntry | undefined }): JSX.Element {
  if (lease === undefined) {
    return <span class="soft">–</span>;
  }
  const { secondsLeft, ttlSeconds } = lease;
  if (secondsLeft === undefined) {
    return <span class="soft">unknown, of {String(ttlSeconds)} s</span>;
  }
  return (
    <span class="time-left">
      <svg width={WIDTH} height="6" aria-hidden="true">
        <rect width={WIDTH} height="6" class="whole" />
        <rect width={(WIDTH * Math.min(1, Number(secondsLeft) / Number(ttlSeconds))).toFixed(1)} height="6" />
      </svg>
      {String(secondsLeft)} s of {String(ttlSeconds)} s
    </span>
  );
}
