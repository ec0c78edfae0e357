/** What a log may show of a batch. */
import { equal } from "node:assert/strict";
import { test } from "node:test";
import { utf8Encode } from "../../../base/utf8.ts";
import { NO_SESSION } from "../../kv/model.ts";
import { BatchBuilder } from "../../kv/operations/batch.ts";
import { type Command, encodeCommand } from "../../kv/operations/command.ts";
import { describeCommands } from "./describe-commands.ts";

const SECRET = utf8Encode("secret");
const put = (key: Uint8Array): Extract<Command, { kind: "put" }> => ({ kind: "put", key, value: SECRET });

function described(...commands: readonly Command[]): string {
  const builder = new BatchBuilder();
  for (const [i, command] of commands.entries()) {
    builder.add(NO_SESSION, i + 1, 0, encodeCommand(command));
  }
  return describeCommands(builder.finish());
}

test("values, hashes of passwords and bytes that are no commands are never shown", () => {
  const apple = put(utf8Encode("apple"));
  const auth: Command = { kind: "auth", change: { kind: "changePassword", name: "ann", passwordHash: SECRET } };
  equal(described(apple, auth, { kind: "txn", compares: [], success: [apple], failure: [] }, apple), 'put "apple"; auth; txn; 1 more');
  equal(describeCommands(SECRET), "6 unreadable bytes");
});

test("a key stays short, in its quotes and on its line", () => {
  equal(described(put(utf8Encode('é\x1b[2J\n"\u202e'))), 'put "é\\u{1b}[2J\\u{a}\\u{22}\\u{202e}"');
  equal(described(put(Uint8Array.of(0xff, 0))), "put #ff00");
  equal(described(put(utf8Encode("k".repeat(1000)))), `put "${"k".repeat(48)}"...`);
});
