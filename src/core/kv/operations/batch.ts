/**
 * The payload of one slot: commands in groups, each group consecutive requests of one session. Opaque to the protocol.
 * Layout: version byte; then groups of varints session, first seq, firstUnacked, count, and `count` commands, each behind its
 * varint length. Reading it makes no object per command. Caps on size and count are the caller's.
 */
import { assert } from "../../../base/assert.ts";
import { MalformedBytes } from "../../../base/bytes.ts";
import { uncleared } from "../../../base/native.ts";
import { SESSION_OUTSTANDING_MAX } from "../limits.ts";
import type { SessionId } from "../model.ts";

/**
 * The format version, which is the first byte of every payload.
 * A new one needs a new level (base/levels.ts), as does every new command.
 */
export const BATCH_VERSION = 1;
/** The most bytes a varint of a safe integer takes. */
const VARINT_BYTES_MAX = 8;
const GROUP_BYTES_MAX = 4 * VARINT_BYTES_MAX;
/** The most bytes that a command's length prefix takes: lengths stay below 2^28. */
const LENGTH_BYTES_MAX = 4;
const COMMAND_BYTES_MAX = 0x0fff_ffff;

type Group = { readonly session: SessionId; readonly firstSeq: number; firstUnacked: number; count: number };

/** The most bytes before the first command of a payload. */
const HEAD_BYTES_MAX = 1 + GROUP_BYTES_MAX + LENGTH_BYTES_MAX;
/** Commands from `withHeadroom` whose room no batch has used. A payload never changes, so a repeated command is copied. */
const unusedHeadroom = new WeakSet<Uint8Array>();

/** Uninitialised bytes for a large command, behind room for the head of a batch. A batch of this command alone then needs no copy. */
export function withHeadroom(length: number): Uint8Array {
  const command = uncleared(HEAD_BYTES_MAX + length).subarray(HEAD_BYTES_MAX);
  unusedHeadroom.add(command);
  return command;
}

/** Collects commands in the order in which they will be applied; `finish` makes the payload and begins anew. */
export class BatchBuilder {
  private groups: Group[] = [];
  private commands: Uint8Array[] = [];
  private bytes = 1;

  /** An upper bound on the bytes that `finish` returns. It is too high by less than 40 per group and 4 per command. */
  get byteLength(): number {
    return this.bytes;
  }

  /** Commands so far. */
  get count(): number {
    return this.commands.length;
  }

  /**
   * Appends one request. `command` is from encodeCommand and is not copied before `finish`. Every request of the session below
   * `firstUnacked` has been answered and will not be asked again. Consecutive requests of one session share a group.
   * A group acknowledges none of its own requests, so it must not be longer than a session may have open.
   */
  add(session: SessionId, seq: number, firstUnacked: number, command: Uint8Array): void {
    assert(
      Number.isSafeInteger(seq + 1) && seq >= 0 && Number.isSafeInteger(firstUnacked) && firstUnacked >= 0,
      "sequence numbers are safe integers",
    );
    assert(command.length > 0 && command.length <= COMMAND_BYTES_MAX, "a command has 1 to 2^28 - 1 bytes");
    const last = this.groups[this.groups.length - 1];
    if (last !== undefined && last.session === session && last.firstSeq + last.count === seq && last.count < SESSION_OUTSTANDING_MAX) {
      last.count++;
      last.firstUnacked = Math.max(last.firstUnacked, Math.min(firstUnacked, last.firstSeq));
    } else {
      this.groups.push({ session, firstSeq: seq, firstUnacked, count: 1 });
      this.bytes += GROUP_BYTES_MAX;
    }
    this.commands.push(command);
    this.bytes += command.length + LENGTH_BYTES_MAX;
  }

  /** The payload of what was added, in a buffer that no other payload shares; the builder is empty afterwards. */
  finish(): Uint8Array {
    const first = this.commands[0] as Uint8Array;
    const isInPlace = this.count === 1 && unusedHeadroom.delete(first);
    const payload = isInPlace ? prependHead(this.groups[0] as Group, first) : this.join();
    this.groups = [];
    this.commands = [];
    this.bytes = 1;
    return payload;
  }

  private join(): Uint8Array {
    const payload = uncleared(this.bytes);
    payload[0] = BATCH_VERSION;
    let at = 1;
    let next = 0;
    for (const group of this.groups) {
      at = putGroup(payload, at, group);
      for (const end = next + group.count; next < end; next++) {
        const command = this.commands[next] as Uint8Array;
        at = putVarint(payload, at, command.length);
        payload.set(command, at);
        at += command.length;
      }
    }
    return payload.subarray(0, at);
  }
}

/** The payload of a lone command, made in its headroom. */
function prependHead(group: Group, command: Uint8Array): Uint8Array {
  const whole = new Uint8Array(command.buffer);
  whole[0] = BATCH_VERSION;
  const headBytes = putVarint(whole, putGroup(whole, 1, group), command.length);
  const from = HEAD_BYTES_MAX - headBytes;
  return whole.copyWithin(from, 0, headBytes).subarray(from);
}

function putGroup(bytes: Uint8Array, from: number, { session, firstSeq, firstUnacked, count }: Group): number {
  let at = putVarint(bytes, from, session);
  at = putVarint(bytes, at, firstSeq);
  at = putVarint(bytes, at, firstUnacked);
  return putVarint(bytes, at, count);
}

function putVarint(bytes: Uint8Array, from: number, value: number): number {
  let at = from;
  let rest = value;
  while (rest >= 0x80) {
    bytes[at++] = (rest % 0x80) | 0x80;
    rest = rest < 0x1_0000_0000 ? rest >>> 7 : Math.floor(rest / 0x80);
  }
  bytes[at++] = rest;
  return at;
}

/**
 * Walks a payload: `nextGroup`, then `nextCommand` for each of its commands. The current command is
 * `payload[commandFrom, commandEnd)`. Throws MalformedBytes; a decided batch that does so is corrupt.
 */
export class BatchCursor {
  readonly payload: Uint8Array;
  session = 0;
  /** Of the current command. */
  seq = 0;
  firstUnacked = 0;
  /** Commands of the group that were not yet visited. */
  left = 0;
  commandFrom = 0;
  commandEnd = 0;
  private at = 1;

  constructor(payload: Uint8Array) {
    this.payload = payload;
    if (payload.length === 0 || payload[0] !== BATCH_VERSION) {
      throw new MalformedBytes(`batch of version ${payload[0]}, this program reads ${BATCH_VERSION}`);
    }
  }

  /** Moves to the next group; false at the end of the payload. */
  nextGroup(): boolean {
    assert(this.left === 0, "the commands of a group are visited before the next group");
    if (this.at === this.payload.length) {
      return false;
    }
    this.session = this.varint();
    this.seq = this.varint() - 1;
    this.firstUnacked = this.varint();
    this.left = this.varint();
    if (this.left === 0 || !Number.isSafeInteger(this.seq + 1 + this.left)) {
      throw new MalformedBytes(`group of ${this.left} commands from ${this.seq + 1} on`);
    }
    return true;
  }

  /** Moves to the next command of the group; false at its end. */
  nextCommand(): boolean {
    if (this.left === 0) {
      return false;
    }
    this.left--;
    this.seq++;
    const length = this.varint();
    if (length === 0 || length > this.payload.length - this.at) {
      throw new MalformedBytes(`command of ${length} bytes at ${this.at} of ${this.payload.length}`);
    }
    this.commandFrom = this.at;
    this.at += length;
    this.commandEnd = this.at;
    return true;
  }

  private varint(): number {
    const { payload } = this;
    let value = 0;
    let scale = 1;
    for (let i = 0; i < VARINT_BYTES_MAX && this.at < payload.length; i++) {
      const byte = payload[this.at++] as number;
      value += (byte & 0x7f) * scale;
      if (byte < 0x80 && Number.isSafeInteger(value)) {
        return value;
      }
      scale *= 0x80;
    }
    throw new MalformedBytes(`varint cut short or above 2^53 before byte ${this.at}`);
  }
}
