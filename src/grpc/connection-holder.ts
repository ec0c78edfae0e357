/** A connection as the bound on memory sees it: what its protocol holds, what its socket holds, and whether its client takes any of it. */
import type { Socket } from "node:net";
import { FREE_BYTES, type Holder } from "./connection-memory.ts";

/** What a protocol tells of its memory, without what its socket holds. See `Holder`. */
export interface Holding {
  readonly held: number;
  readonly unsent?: number;
  readonly expected?: number;
  /** Whether its answers wait for the client, although its socket has taken everything. */
  readonly awaitsClient?: boolean;
  shed?(bytes: number): void;
}

export class ConnectionHolder<Connection extends Holding = Holding> implements Holder {
  /** Its weight until its protocol is known, in bytes. */
  entryBytes = 0;
  /** Undefined until its protocol is known. `socket` is the connection as it is read and written. */
  state: { readonly socket: Socket; readonly connection: Connection } | undefined;
  stalledChecks = 0;
  readonly end: Holder["end"];
  private readonly wire: Socket;
  private takenBytes = 0;

  /** `wire` is the socket as it came in. */
  constructor(wire: Socket, end: Holder["end"]) {
    this.wire = wire;
    this.end = end;
  }

  get held(): number {
    return this.state === undefined ? this.entryBytes : this.state.connection.held + this.state.socket.writableLength;
  }

  get unsent(): number {
    return this.state === undefined ? 0 : (this.state.connection.unsent ?? 0) + this.state.socket.writableLength;
  }

  get expected(): number {
    return this.state?.connection.expected ?? 0;
  }

  shed(bytes: number): void {
    this.state?.connection.shed?.(bytes);
  }

  /** Once a second. */
  check(): void {
    const { socket, connection } = this.state ?? {};
    const waits = this.unsent > FREE_BYTES && (connection?.awaitsClient === true || (socket?.writableLength ?? 0) > 0);
    const takenBytes = waits ? takenBytesOf(this.wire) : 0;
    this.stalledChecks = waits && takenBytes === this.takenBytes ? this.stalledChecks + 1 : 0;
    this.takenBytes = takenBytes;
  }
}

/** The bytes that the kernel has taken. Only the handle counts those of an unfinished write; a runtime without one counts whole writes. */
function takenBytesOf(wire: Socket): number {
  const handle = Reflect.get(wire, "_handle");
  return typeof handle?.writeQueueSize === "number" ? handle.bytesWritten - handle.writeQueueSize : wire.bytesWritten - wire.writableLength;
}
