/** Describes the commands in a batch or a Forward, such as `put k = "a"`. It must never throw on malformed bytes. */

import { unreachable } from "../../src/base/assert.ts";
import { quotedBytes } from "../../src/base/byte-string.ts";
import { MalformedBytes } from "../../src/base/bytes.ts";
import { utf8Decode } from "../../src/base/utf8.ts";
import { type Compare, NO_SESSION, type Operation } from "../../src/core/kv/model.ts";
import { BatchCursor } from "../../src/core/kv/operations/batch.ts";
import { type Command, decodeCommand } from "../../src/core/kv/operations/command.ts";

/** Commands of one payload that are told; the others are counted. */
const COMMANDS_MAX = 4;
/** Characters of a key or value that are shown. */
const TEXT_MAX = 24;
const UNPRINTABLE = /[\p{C}"]/u;

/** `put k = "a" (session 7, request 2)`, several with semicolons; null if the bytes are not commands. */
export function describePayload(payload: Uint8Array): string | null {
  try {
    return readPayload(payload);
  } catch (error) {
    if (error instanceof MalformedBytes) {
      return null;
    }
    throw error;
  }
}

function readPayload(payload: Uint8Array): string {
  const words: string[] = [];
  let count = 0;
  const cursor = new BatchCursor(payload);
  while (cursor.nextGroup()) {
    while (cursor.nextCommand()) {
      count++;
      if (count <= COMMANDS_MAX) {
        const command = decodeCommand(payload.subarray(cursor.commandFrom, cursor.commandEnd));
        const session = cursor.session === NO_SESSION ? "" : ` (session ${cursor.session}, request ${cursor.seq})`;
        words.push(describeCommand(command) + session);
      }
    }
  }
  const more = count > COMMANDS_MAX ? `; and ${count - COMMANDS_MAX} more` : "";
  return words.join("; ") + more;
}

function describeCommand(command: Command): string {
  switch (command.kind) {
    case "put":
    case "deleteRange":
    case "txn":
      return describeOperation(command);
    case "compact":
      return `compact up to revision ${command.revision}`;
    case "registerSession":
      return "register a session";
    case "expireSessions":
      return `expire sessions unused since slot ${command.usedBelowSlot}`;
    case "closeSession":
      return `close session ${command.session}`;
    case "setQuota":
      return `set the quota to ${command.bytes} bytes`;
    case "setPrefixQuota":
      return `set the quota of ${quotedBytes(command.prefix)} to ${command.limitBytes ?? "no limit"}`;
    case "setFence":
      return `${command.isRaised ? "raise" : "lift"} the fence`;
    case "setAlarm":
      return `${command.isRaised ? "raise" : "end"} the alarm of member ${command.member}`;
    case "skipRevisions":
      return `move the revision forward by ${command.by}`;
    case "grantLease":
      return `grant lease ${showLease(command.lease)} for ${command.ttlSeconds} s`;
    case "revokeLease":
      return `revoke lease ${showLease(command.lease)}`;
    case "endLease":
      return `end lease ${showLease(command.lease)}, granted in slot ${command.grantSlot}, as of take-over ${command.takeOvers}`;
    case "beat":
      return `lease checkpoint ${command.number}`;
    case "renewLease":
      return `renew lease ${showLease(command.lease)}`;
    case "takeOverLeases":
      return "take over the leases";
    case "auth":
      return `change users: ${command.change.kind}`;
    default:
      return unreachable(command);
  }
}

function describeOperation(operation: Operation): string {
  switch (operation.kind) {
    case "put":
      return `put ${showBytes(operation.key)} = ${quote(operation.value)}`;
    case "deleteRange":
      return `delete ${showRange(operation.key, operation.rangeEnd)}`;
    case "range":
      return `get ${showRange(operation.key, operation.rangeEnd)}`;
    case "txn": {
      const condition = operation.compares.map(describeCompare).join(" and ");
      const otherwise = operation.failure.length === 0 ? "" : `, else ${describeNested(operation.failure)}`;
      return `if ${condition === "" ? "true" : condition} then ${describeNested(operation.success)}${otherwise}`;
    }
    default:
      return unreachable(operation);
  }
}

/** Transactions inside a transaction are only named, so that no nesting exhausts the stack. */
function describeNested(operations: readonly Operation[]): string {
  const words = operations.map((one) => (one.kind === "txn" ? "another transaction" : describeOperation(one)));
  return words.length === 0 ? "nothing" : words.join(" and ");
}

const SIGNS: Readonly<Record<Compare["result"], string>> = { equal: "=", greater: ">", less: "<", "not-equal": "!=" };

function describeCompare(compare: Compare): string {
  const key = showRange(compare.key, compare.rangeEnd);
  const sign = SIGNS[compare.result];
  return compare.target === "value" ? `${key} ${sign} ${quote(compare.operand)}` : `${compare.target} of ${key} ${sign} ${compare.operand}`;
}

function showRange(key: Uint8Array, end: Uint8Array | undefined): string {
  return end === undefined ? showBytes(key) : `${showBytes(key)} to ${showBytes(end)}`;
}

/** In hexadecimal, as etcdctl does. */
function showLease(id: bigint): string {
  return BigInt.asUintN(64, id).toString(16);
}

function showBytes(bytes: Uint8Array): string {
  const text = utf8Decode(bytes);
  return text === undefined || text === "" || UNPRINTABLE.test(text) ? `#${bytes.subarray(0, TEXT_MAX / 2).toHex()}` : shorten(text);
}

function quote(bytes: Uint8Array): string {
  const text = utf8Decode(bytes);
  return text === undefined || UNPRINTABLE.test(text) ? showBytes(bytes) : `"${shorten(text)}"`;
}

/** The beginning of `text` where it is long, with its length. */
export function shorten(text: string): string {
  return text.length <= TEXT_MAX ? text : `${text.slice(0, TEXT_MAX)}...(${text.length})`;
}
