/**
 * Joins the slices of a long answer into one text for each message, because some clients decode each chunk of HTTP/1 by itself.
 * It splits a message only where that would take too much memory.
 */
import type { DescMessage } from "@bufbuild/protobuf";
import type { Clocked } from "../../api/rpc/per-server.ts";
import type { Failure } from "../../api/rpc/terms/failure.ts";
import { EMPTY_BYTES } from "../../base/bytes.ts";
import { FREE_BYTES } from "../../grpc/connection-memory.ts";
import { TIGHT_PIECE_BYTES } from "../../grpc/http2/sender.ts";
import { unpooled } from "../../grpc/http2/unpooled.ts";
import type { Outflow } from "../../grpc/terms/service.ts";
import { JsonFlow } from "./long-answer.ts";
import type { Carrier } from "./request.ts";
import { RESULT_END, RESULT_START } from "./result-lines.ts";
import { type Gatherer, wholeLinesOf } from "./whole-lines.ts";

/** While memory is tight, a longer message is split. */
const WHOLE_BYTES_MAX = 4 * 1024 * 1024;
/** The bytes of JSON for each byte of protobuf, in a list of short pairs. */
const TEXT_GROWTH = 4;

export type Framing = {
  /** The text around each message. */
  readonly start: Uint8Array;
  readonly end: Uint8Array;
  /** A longer message is split however much memory there is. */
  readonly wholeBytesMax: number;
  /** While memory is tight, a message waits until answers have room for this much of its text, but at most for `waitMsMax`. */
  readonly reservedBytesMax: number;
  readonly waitMsMax: number;
};

export const STREAM_FRAMING: Framing = {
  start: RESULT_START,
  end: RESULT_END,
  wholeBytesMax: Number.POSITIVE_INFINITY,
  reservedBytesMax: 0,
  waitMsMax: 10_000,
};
/** Large lists are common, and few clients need them whole. So they must not use up the room of answers, nor wait until calls time out. */
export const UNARY_FRAMING: Framing = {
  start: EMPTY_BYTES,
  end: EMPTY_BYTES,
  wholeBytesMax: WHOLE_BYTES_MAX,
  reservedBytesMax: WHOLE_BYTES_MAX,
  waitMsMax: 1000,
};

type Out = { readonly hasRoom: boolean; write(text: Buffer, endsMessage: boolean): void };
type Memory = Pick<Carrier, "isTight" | "hasSpare" | "answered">;
type Way = { readonly server: Clocked; readonly out: Out; readonly connection: Memory; readonly framing: Framing };

/** A long answer under way. */
export type Pouring = Pick<JsonFlow, "resume" | "close">;

/**
 * Writes the messages of `outflow`, which are of type `schema`, from the first `resume` on.
 * `onEnd` is told of a failure, and whether the client has a part of the message that failed.
 */
export function pourLines(
  schema: DescMessage,
  outflow: Outflow,
  way: Way & { readonly connection: Pick<Carrier, "pours" | "poured"> },
  onEnd: (failure: Failure | undefined, isSplit: boolean) => void,
): Pouring {
  const { server, connection } = way;
  const lines = new LongLines(way, () => flow.resume());
  const flow = new JsonFlow(server, schema, outflow, {
    get hasRoom(): boolean {
      return lines.hasRoom();
    },
    isTight: connection.isTight,
    write: (text, endsMessage, messageBytes) => lines.write(text, endsMessage, messageBytes),
    end: (failure) => {
      lines.close();
      connection.poured();
      onEnd(failure, lines.isSplit);
    },
  });
  connection.pours(() => flow.heldBytes + lines.heldBytes);
  return {
    resume: () => flow.resume(),
    close: () => {
      lines.close();
      flow.close();
    },
  };
}

export class LongLines {
  heldBytes = 0;
  /** Whether a part of the current message has left. */
  isSplit = false;
  private readonly server: Clocked;
  private readonly out: Out;
  private readonly memory: Memory;
  private readonly framing: Framing;
  private readonly gatherer: Gatherer | undefined;
  /** The text of the current message that is not written yet. */
  private gathered: Uint8Array[];
  private reservedBytes = 0;

  /** `goOn` is called when there may be room. */
  constructor({ server, out, connection: memory, framing }: Way, goOn: () => void) {
    this.server = server;
    this.out = out;
    this.memory = memory;
    this.framing = framing;
    this.gathered = [framing.start];
    const { hasSpare } = memory;
    this.gatherer = hasSpare && { waitMsMax: framing.waitMsMax, hasSpare: () => hasSpare(this.reservedBytes), goOn };
  }

  /** Whether the next slice may be printed. A message that has begun waits only for memory, because others may wait for it. */
  hasRoom(): boolean {
    if (this.heldBytes === 0) {
      return this.out.hasRoom;
    }
    const turn = this.memory.isTight() ? this.turn() : undefined;
    if (turn === "split" || (turn === "gather" && this.heldBytes > WHOLE_BYTES_MAX)) {
      this.flush(false);
      return this.out.hasRoom;
    }
    return turn !== "wait";
  }

  write(text: Buffer, endsMessage: boolean, messageBytes = 0): void {
    this.gathered.push(text);
    this.heldBytes += text.length;
    this.reservedBytes = Math.min(this.framing.reservedBytesMax, TEXT_GROWTH * messageBytes);
    this.memory.answered(text.length);
    const isTooLong = Math.max(this.heldBytes, messageBytes) > this.framing.wholeBytesMax;
    if (endsMessage || this.isSplit || isTooLong) {
      this.flush(endsMessage);
    }
  }

  close(): void {
    this.heldBytes = 0;
    if (this.gatherer !== undefined) {
      wholeLinesOf(this.server).leave(this.gatherer);
    }
  }

  private turn(): "gather" | "wait" | "split" {
    if (this.gatherer === undefined) {
      return "split";
    }
    const isFree = this.heldBytes + 2 * TIGHT_PIECE_BYTES <= FREE_BYTES; // with the next piece and its text
    return isFree ? "gather" : wholeLinesOf(this.server).turnOf(this.gatherer);
  }

  private flush(endsMessage: boolean): void {
    const { start, end } = this.framing;
    this.out.write(unpooled(endsMessage ? [...this.gathered, end] : this.gathered), endsMessage);
    this.gathered = endsMessage ? [start] : [];
    this.isSplit = !endsMessage;
    this.close();
  }
}
