/** Made-up records of five servers: a write and an election, each server with a clock of its own whose offset the test knows. */
import { create, type MessageInitShape } from "@bufbuild/protobuf";
import { type MomentSchema, type TraceResponse, TraceResponseSchema } from "../../../../src/api/gen/recording_pb.ts";

const VOTERS = [1n, 2n, 3n, 4n, 5n];
const COORDINATOR = 3n;

type Moment = readonly [trueUs: number, step: string, message?: string, peer?: bigint];

export type Timing = {
  /** By how much each server's clock is ahead of the truth. */
  readonly clockUs: (server: bigint) => number;
  /** How long a message takes from or to this server. */
  readonly wayUs: (server: bigint, message: string) => number;
  readonly diskUs: (server: bigint) => number;
};

export const EVEN: Timing = { clockUs: () => 0, wayUs: () => 80, diskUs: (server) => 200 + 20 * Number(server) };

function record(
  server: bigint,
  { clockUs }: Timing,
  moments: readonly Moment[],
  more: Pick<Partial<TraceResponse>, "slot" | "ballot" | "writes" | "atMs" | "gapUs">,
): TraceResponse {
  return create(TraceResponseSchema, {
    replicaId: server,
    voters: VOTERS,
    ...more,
    moments: [...moments]
      .sort(([a], [b]) => a - b)
      .map(([trueUs, step, message = "", peer = 0n]): MessageInitShape<typeof MomentSchema> => {
        return { atUs: BigInt(Math.round(trueUs + clockUs(server))), step, message, peer };
      }),
  });
}

/** The records of one write that begins at `beginUs`; the coordinator's is the first. */
export function recordedWrite(timing: Timing, { beginUs = 1_000_000, writes = 1 } = {}): readonly [TraceResponse, ...TraceResponse[]] {
  const { wayUs, diskUs } = timing;
  const sentUs = beginUs + 50;
  const own: Moment[] = [
    [beginUs, "request"],
    [sentUs, "sent", "propose"],
    [sentUs + diskUs(COORDINATOR), "stored"],
  ];
  const acceptedUs = [sentUs + diskUs(COORDINATOR)];
  const others = VOTERS.filter((server) => server !== COORDINATOR).map((server) => {
    const receivedUs = sentUs + wayUs(server, "propose");
    const storedUs = receivedUs + diskUs(server);
    const countedUs = storedUs + wayUs(server, "accepted");
    own.push([countedUs, "received", "accepted", server]);
    acceptedUs.push(countedUs);
    return record(
      server,
      timing,
      [
        [receivedUs, "received", "propose", COORDINATOR],
        [storedUs, "stored"],
        [storedUs, "sent", "accepted", COORDINATOR],
      ],
      { slot: 184_268n },
    );
  });
  const decidedUs = acceptedUs.sort((a, b) => a - b)[2] ?? 0;
  own.push([decidedUs, "decided"], [decidedUs + 30, "answered"]);
  return [record(COORDINATOR, timing, own, { slot: 184_268n, writes, atMs: 1_700_000_000_000n }), ...others];
}

/** Server 3 takes over from server 1, whose process ended 30 ms before: the records of 3, 2, 4 and 5. */
export function recordedElection(timing: Timing): readonly [TraceResponse, ...TraceResponse[]] {
  const { wayUs, diskUs } = timing;
  const missedUs = 2_000_000;
  const askedUs = missedUs + 900;
  const own: Moment[] = [
    [missedUs, "missed", "", 1n],
    [askedUs, "stored"],
    [askedUs, "sent", "prepare"],
  ];
  const others = [2n, 4n, 5n].map((server) => {
    const receivedUs = askedUs + wayUs(server, "prepare");
    const storedUs = receivedUs + diskUs(server);
    own.push([storedUs + wayUs(server, "promise"), "received", "promise", server]);
    return record(
      server,
      timing,
      [
        [receivedUs, "received", "prepare", COORDINATOR],
        [storedUs, "stored"],
        [storedUs, "sent", "promise", COORDINATOR],
      ],
      { ballot: "8.3" },
    );
  });
  // As at a real server, the promise that completes the quorum and the first proposal are one step, with one time.
  const wonUs =
    own
      .filter(([, step]) => step === "received")
      .map(([us]) => us)
      .sort((a, b) => a - b)[1] ?? 0;
  own.push([wonUs, "coordinates"], [wonUs, "sent", "propose"], [askedUs + 1600, "stored"]);
  own.push([askedUs + 1800, "received", "accepted", 2n], [askedUs + 2000, "received", "accepted", 4n], [askedUs + 2000, "decided"]);
  return [record(COORDINATOR, timing, own, { ballot: "8.3", slot: 12n, gapUs: 38_000n }), ...others];
}
