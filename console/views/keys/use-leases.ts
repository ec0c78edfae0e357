/** How long the leases of the keys in view have left. It asks seldom and counts down between: a lease that is kept alive is renewed often. */
import { useEffect, useState } from "preact/hooks";
import { Lease, type LeaseTimeToLiveResponse } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { useMembers } from "../../members/context.ts";
import { usePoll } from "../../members/poll.ts";

const ASK_EVERY_SECONDS_MAX = 5;
const SECOND = 1000;
/** About one screen of rows. Further leases wait until they come into view. */
const LEASES_MAX = 60;

export type Remaining = {
  readonly seconds: number;
  /** As it was granted. */
  readonly ofSeconds: number;
};

/** Asks again before the count of a lease reaches zero, since it may have been renewed. */
function paceOf(last: { readonly answers: readonly LeaseTimeToLiveResponse[] } | undefined): number {
  const seconds = last?.answers.map(({ TTL }) => Number(TTL)).filter((left) => left >= 0) ?? [];
  return Math.max(1, Math.min(ASK_EVERY_SECONDS_MAX, ...seconds)) * SECOND;
}

/** The remaining time of each lease that is known; a lease that is gone has none. */
export function useLeases(leases: readonly bigint[]): ReadonlyMap<bigint, Remaining> {
  const members = useMembers();
  const wanted = [...new Set(leases)].filter((lease) => lease !== 0n).slice(0, LEASES_MAX);
  const [now, setNow] = useState(Date.now());
  const { value } = usePoll(
    paceOf,
    async (signal) => {
      const answers = await Promise.all(wanted.map((ID) => members.read(Lease.method.leaseTimeToLive, { ID }, { signal })));
      return { answers, atMs: Date.now() };
    },
    wanted.join(),
  );
  const isCounting = wanted.length > 0;
  useEffect(() => {
    const timer = isCounting ? setInterval(() => setNow(Date.now()), SECOND) : undefined;
    return () => clearInterval(timer);
  }, [isCounting]);
  const { answers, atMs } = value ?? { answers: [], atMs: now };
  const passed = Math.max(0, Math.round((now - atMs) / SECOND));
  return new Map(
    answers
      .filter(({ TTL }) => TTL >= 0n)
      .map(({ ID, TTL, grantedTTL }) => [ID, { seconds: Math.max(0, Number(TTL) - passed), ofSeconds: Number(grantedTTL) }]),
  );
}
