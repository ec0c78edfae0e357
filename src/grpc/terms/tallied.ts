import type { Outflow, Tally } from "./service.ts";

/** The same outflow, whose pieces are counted as they leave. */
export function tallied(outflow: Outflow, tally: Tally | undefined): Outflow {
  if (tally === undefined) {
    return outflow;
  }
  return {
    get heldBytes(): number {
      return outflow.heldBytes;
    },
    pull: (bytesMax) => outflow.pull(bytesMax),
    close: () => outflow.close(),
    begin: (sink) =>
      outflow.begin({
        take: (piece, isLast) => {
          tally.sent(piece.length);
          sink.take(piece, isLast);
        },
        fail: (status, message, trailers) => sink.fail(status, message, trailers),
      }),
  };
}
