/**
 * How a call ends with UNAVAILABLE when half of a message may have left. grpc-go ignores the status of trailers or of a reset there, and
 * reports INTERNAL, which clients do not repeat. Every client reports the end of the connection as UNAVAILABLE.
 */
import type { SendQueue } from "./http2/sender.ts";
import type { Session } from "./http2/session.ts";
import type { End } from "./response-fields.ts";
import { GRPC_STATUS } from "./terms/status.ts";

export interface HalfMessageHost {
  readonly session: Session;
  /** Runs `callback` soon, in a turn of the event loop of its own. */
  defer(callback: () => void): void;
  shutDown(message: string): void;
}

/**
 * False if trailers can end the call. Otherwise the rest of the message is dropped now, and the connection ends once the client asks for
 * it. So a stream that is never read again does not disturb the other calls.
 */
export function endsWithConnection(host: HalfMessageHost, queue: SendQueue, { status, message }: End): boolean {
  if (status !== GRPC_STATUS.UNAVAILABLE || !queue.isMidway) {
    return false;
  }
  const { sender } = host.session;
  sender.forget(queue);
  queue.isPouring = true;
  const pull = (): void => host.defer(() => host.shutDown(`An answer on this connection was broken off. ${message}`));
  sender.pour(queue, { heldBytes: 0, pull, close: () => {} });
  return true;
}
