/** The commands of a batch, for a log: their kinds, and the key of a put or a delete. It must never show any other field of a command. */
import { MalformedBytes } from "../../../base/bytes.ts";
import { utf8Decode } from "../../../base/utf8.ts";
import { BatchCursor } from "../../kv/operations/batch.ts";
import { type Command, decodeCommand } from "../../kv/operations/command.ts";

/** Commands of one batch that are named; the others are counted. */
const COMMANDS_MAX = 3;
const KEY_CHARS_MAX = 48;
const UPKEEP: ReadonlyArray<Command["kind"]> = ["registerSession", "closeSession", "expireSessions", "setQuota", "takeOverLeases"];
/** Whatever could steer a terminal, break the line or end the quotes. */
const UNPRINTABLE = /[\p{C}\p{Zl}\p{Zp}"\\]/gu;

/** `put "apple"; txn; delete "pear"; 2 more`. Never null, because `describeBatch` would then show the bytes. */
export function describeCommands(payload: Uint8Array): string {
  const words: string[] = [];
  let count = 0;
  try {
    const cursor = new BatchCursor(payload);
    while (cursor.nextGroup()) {
      while (cursor.nextCommand()) {
        if (++count <= COMMANDS_MAX) {
          words.push(describeCommand(decodeCommand(payload.subarray(cursor.commandFrom, cursor.commandEnd))));
        }
      }
    }
  } catch (error) {
    if (error instanceof MalformedBytes) {
      return `${payload.length} unreadable bytes`;
    }
    throw error;
  }
  return [...words, ...(count > COMMANDS_MAX ? [`${count - COMMANDS_MAX} more`] : [])].join("; ");
}

/** Whether a batch has commands, and none of them is a user's. */
export function isUpkeep(payload: Uint8Array): boolean {
  try {
    const cursor = new BatchCursor(payload);
    while (cursor.nextGroup()) {
      while (cursor.nextCommand()) {
        if (!UPKEEP.includes(decodeCommand(payload.subarray(cursor.commandFrom, cursor.commandEnd)).kind)) {
          return false;
        }
      }
    }
    return payload.length > 0;
  } catch (error) {
    if (error instanceof MalformedBytes) {
      return false;
    }
    throw error;
  }
}

function describeCommand(command: Command): string {
  switch (command.kind) {
    case "put":
      return `put ${describeKey(command.key)}`;
    case "deleteRange":
      return `delete ${describeKey(command.key)}${command.rangeEnd === undefined ? "" : " and onward"}`;
    default:
      return command.kind;
  }
}

/** In quotes, or in hexadecimal if it is not UTF-8. */
function describeKey(key: Uint8Array): string {
  const text = utf8Decode(key);
  const whole = text ?? key.toHex();
  const shown = whole.slice(0, KEY_CHARS_MAX).replace(UNPRINTABLE, (char) => `\\u{${char.codePointAt(0)?.toString(16)}}`);
  return `${text === undefined ? `#${shown}` : `"${shown}"`}${whole.length > KEY_CHARS_MAX ? "..." : ""}`;
}
