/** Joins the slices of a stream's long answer into one text for each message, and splits a message only if memory leaves no choice. */
import type { Clocked } from "../../api/rpc/per-server.js";
import { FREE_BYTES } from "../../grpc/connection-memory.js";
import { TIGHT_PIECE_BYTES } from "../../grpc/http2/sender.js";
import type { Carrier } from "./request.js";
import { RESULT_END, RESULT_START } from "./result-lines.js";
import { type Gatherer, wholeLinesOf } from "./whole-lines.js";

/** While memory is tight, a longer message is split. */
const WHOLE_BYTES_MAX = 4 * 1024 * 1024;

type Out = { readonly hasRoom: boolean; write(text: Buffer, endsMessage: boolean): void };
type Memory = Pick<Carrier, "isTight" | "hasSpare" | "answered">;

export class LongLines {
  heldBytes = 0;
  /** Whether a part of the current message has left. */
  isSplit = false;
  private readonly server: Clocked;
  private readonly out: Out;
  private readonly memory: Memory;
  private readonly gatherer: Gatherer | undefined;
  /** The text of the current message that is not written yet. */
  private gathered = [RESULT_START];

  /** `goOn` is called when there may be room. */
  constructor(server: Clocked, out: Out, memory: Memory, goOn: () => void) {
    this.server = server;
    this.out = out;
    this.memory = memory;
    this.gatherer = memory.hasSpare && { hasSpare: memory.hasSpare, goOn };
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

  write(text: Buffer, endsMessage: boolean): void {
    this.gathered.push(text);
    this.heldBytes += text.length;
    this.memory.answered(text.length);
    if (endsMessage || this.isSplit) {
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
    this.out.write(Buffer.concat(endsMessage ? [...this.gathered, RESULT_END] : this.gathered), endsMessage);
    this.gathered = endsMessage ? [RESULT_START] : [];
    this.isSplit = !endsMessage;
    this.close();
  }
}
