/**
 * Forwards as the coordinator answers them: the replies to another server's writes, those of one turn of the event loop as one message.
 * An Inform precedes them, so the other server has usually applied the commands and answered its clients when they arrive.
 */
import { ByteReader, ByteWriter, MalformedBytes } from "../../../base/bytes.ts";
import { type SessionId, sessionId } from "../../kv/model.ts";
import { BatchCursor } from "../../kv/operations/batch.ts";
import { decodeCommand } from "../../kv/operations/command.ts";
import { decodeReply, encodeReply, pairBytesOf, type Reply } from "../../kv/operations/reply.ts";
import type { ReplicaDriver } from "../loop/replica-driver.ts";
import type { ForwardedCall, WriteNumber } from "./write.ts";

/** A message is sent before the end of the turn once it has about this size. */
const REPLY_PART_BYTES = 1024 * 1024;
/** A larger reply is not sent. */
export const REPLY_BYTES_MAX = 2 * 1024 * 1024;
/** The most replies that one message may hold; far more than one Forward asks for. */
const REPLIES_MAX = 65_536;

/** A command that another server asks for under its client's number. */
export type ForwardedCommand = WriteNumber & { readonly command: Uint8Array };

/** The reply of the coordinator to the command `seq` of `session`. */
export type ForwardedReply = { readonly session: SessionId; readonly seq: number; readonly reply: Reply };

export class ForwardReplies {
  private readonly driver: Pick<ReplicaDriver, "deliver" | "send" | "wantTurn">;
  private waiting: ForwardedCall[] = [];

  constructor(driver: ForwardReplies["driver"]) {
    this.driver = driver;
  }

  add(call: ForwardedCall, { session, seq, reply }: ForwardedReply): void {
    const encoded = pairBytesOf(reply) <= REPLY_BYTES_MAX ? encodeReply(reply) : undefined;
    if (encoded === undefined || encoded.length > REPLY_BYTES_MAX) {
      return;
    }
    if (call.replies === null) {
      call.replies = new ByteWriter();
      this.waiting.push(call);
      this.driver.wantTurn();
    }
    call.replies.varint(session).varint(seq).bytes(encoded);
    if (call.replies.length >= REPLY_PART_BYTES) {
      this.flush();
    }
  }

  /** Tells `from` that this server will propose nothing more of that Forward. */
  refuse({ from, id }: Pick<ForwardedCall, "from" | "id">): void {
    this.driver.send(from, { kind: "forwardReply", id, refused: true, payload: new Uint8Array(0) });
  }

  /** The end of a turn: sends what there is. */
  flush(): void {
    for (const call of this.waiting) {
      const payload = call.replies?.finish() ?? new Uint8Array(0);
      call.replies = null;
      this.driver.deliver({ kind: "informOne", address: call.from });
      this.driver.send(call.from, { kind: "forwardReply", id: call.id, refused: false, payload });
    }
    this.waiting = [];
  }
}

/** The commands in a Forward, as views into it; throws MalformedBytes. */
export function readForward(payload: Uint8Array): readonly ForwardedCommand[] {
  const commands: ForwardedCommand[] = [];
  const cursor = new BatchCursor(payload);
  while (cursor.nextGroup()) {
    const session = sessionId(cursor.session);
    while (cursor.nextCommand()) {
      const command = payload.subarray(cursor.commandFrom, cursor.commandEnd);
      decodeCommand(command); // once decided, what cannot be read would stop every server, at every start
      commands.push({ session, seq: cursor.seq, firstUnacked: cursor.firstUnacked, command });
    }
  }
  return commands;
}

/** The replies in a ForwardReply; throws MalformedBytes. */
export function readForwardedReplies(payload: Uint8Array): readonly ForwardedReply[] {
  const reader = new ByteReader(payload);
  const replies: ForwardedReply[] = [];
  while (reader.remaining > 0) {
    const session = sessionId(reader.varint());
    const seq = reader.varint();
    replies.push({ session, seq, reply: readReply(reader.bytes()) });
    if (replies.length > REPLIES_MAX) {
      throw new MalformedBytes(`more than ${REPLIES_MAX} replies`);
    }
  }
  return replies;
}

/** Replies of nested transactions are read by recursion: one that is nested too deep for that is malformed as well. */
function readReply(bytes: Uint8Array): Reply {
  try {
    return decodeReply(bytes);
  } catch (error) {
    throw error instanceof RangeError ? new MalformedBytes("a reply is nested too deep", { cause: error }) : error;
  }
}
