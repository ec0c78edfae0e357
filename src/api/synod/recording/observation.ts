/** The answer to Observe: how many requests this server answered, and how fast. */
import type { MessageInitShape } from "@bufbuild/protobuf";
import type { Piece } from "../../../core/server/meters/piece-ring.ts";
import type { Server } from "../../../core/server/server.ts";
import type { ObserveRequest, ObserveResponseSchema } from "../../gen/recording_pb.ts";

export function observation(server: Pick<Server, "observe">, { after }: ObserveRequest): MessageInitShape<typeof ObserveResponseSchema> {
  const { pieces, gaps, newest, waiting, waitingMs } = server.observe(Number(after));
  return {
    pieces: pieces.map(pieceFields),
    gaps: gaps.map(({ fromMs, lengthMs }) => ({ fromMs: BigInt(fromMs), lengthMs })),
    newest: BigInt(newest),
    waiting,
    waitingMs,
  };
}

function pieceFields({ number, reads, latencies, longestUs }: Piece) {
  return {
    number: BigInt(number),
    writes: latencies.reduce((sum, count) => sum + count, 0),
    reads,
    latencies: latencies.slice(0, latencies.findLastIndex((count) => count > 0) + 1),
    longestUs,
  };
}
