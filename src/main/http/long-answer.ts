/**
 * Long answers by JSON: the pieces of an outflow become text in slices between other requests. It must never hold the text or the message as
 * a whole, nor make more of either than the client takes.
 */

import type { DescMessage } from "@bufbuild/protobuf";
import type { Clocked } from "../../api/rpc/per-server.ts";
import type { Failure } from "../../api/rpc/terms/failure.ts";
import { turnsOf } from "../../api/rpc/turns.ts";
import { TIGHT_PIECE_BYTES } from "../../grpc/http2/sender.ts";
import { unpooled } from "../../grpc/http2/unpooled.ts";
import type { Outflow } from "../../grpc/terms/service.ts";
import { JsonPrinter } from "./json-printer.ts";
import { jsonText } from "./json-text.ts";

/** The text of one slice, which takes less than a millisecond. */
const SLICE_BYTES = 64 * 1024;

/** Where the text goes. */
export interface TextSink {
  /** False: nothing more is written until `JsonFlow.resume`. */
  readonly hasRoom: boolean;
  /** Whether memory is tight, so that little text should wait. */
  readonly isTight?: () => boolean;
  /** `endsMessage`: the next text belongs to another message. `messageBytes`: the length of the whole message in protobuf. */
  write(text: Buffer, endsMessage: boolean, messageBytes: number): void;
  /** Nothing is written after this. A failure may come in the middle of a message. */
  end(failure?: Failure): void;
}

export class JsonFlow {
  private readonly server: Clocked;
  private readonly outflow: Outflow;
  private readonly sink: TextSink;
  private readonly printer: JsonPrinter;
  private hasLastPiece = false;
  /** "full": it waits for `resume`. */
  private state: "working" | "full" | "over" = "full";

  /** Writes the messages of `outflow`, which are of type `schema`, from the first `resume` on. */
  constructor(server: Clocked, schema: DescMessage, outflow: Outflow, sink: TextSink) {
    this.server = server;
    this.outflow = outflow;
    this.sink = sink;
    this.printer = new JsonPrinter(schema);
    outflow.begin({
      take: (piece, isLast) => {
        this.printer.add(unpooled([piece]));
        this.hasLastPiece = isLast;
        turnsOf(this.server).start(this.slice);
      },
      fail: (status, text, trailers) => this.end({ status, text, trailers }),
    });
  }

  get heldBytes(): number {
    return this.state === "over" ? 0 : this.outflow.heldBytes + this.printer.unreadBytes;
  }

  /** The sink may have room. */
  resume(): void {
    if (this.state === "full") {
      this.state = "working";
      turnsOf(this.server).start(this.slice);
    }
  }

  /** The client is gone. */
  close(): void {
    this.state = "over";
    this.outflow.close();
  }

  private end(failure?: Failure): void {
    this.state = "over";
    this.sink.end(failure);
  }

  private readonly slice = (): boolean => {
    if (this.state === "over" || !this.sink.hasRoom) {
      this.state = this.state === "over" ? "over" : "full";
      return true;
    }
    const bytesMax = this.sink.isTight?.() === true ? TIGHT_PIECE_BYTES : undefined;
    const stop = this.printer.print(bytesMax ?? SLICE_BYTES);
    if (jsonText.length > 0) {
      this.sink.write(jsonText.take(), stop === "ended", this.printer.messageBytes);
    }
    if (stop !== "starved") {
      return false;
    }
    this.hasLastPiece ? this.end() : this.outflow.pull(bytesMax);
    return true;
  };
}
