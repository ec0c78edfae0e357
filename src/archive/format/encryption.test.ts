/** Keys as users hand them over, and what a wrong one says. No error may quote a private key. */
import assert from "node:assert/strict";
import { randomBytes, randomUUID } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { inspect } from "node:util";
import { generateIdentity, identityToRecipient } from "age-encryption";
import { decryptWith, encryptTo } from "./encryption.ts";

const scratch = mkdtempSync(join(tmpdir(), "synod-age-"));
after(() => rmSync(scratch, { recursive: true }));
const [key, otherKey] = [await generateIdentity(), await generateIdentity()];
const recipient = await identityToRecipient(key);
const TEXT = Buffer.from("text");
const encrypted = await (await encryptTo([recipient]))(TEXT);

function fileWith(content: string | Uint8Array): string {
  const path = join(scratch, randomUUID());
  writeFileSync(path, content);
  return path;
}

test("each recipient alone opens what was encrypted, at any size", async () => {
  const encrypt = await encryptTo([recipient, await identityToRecipient(otherKey)]);
  for (const bytes of [0, 2 ** 18, 2 ** 19 + 1].map((size) => randomBytes(size))) {
    for (const one of [key, otherKey]) {
      assert.ok(bytes.equals(await (await decryptWith([fileWith(one)]))(await encrypt(bytes))));
    }
  }
});

test("an identity file may have comments, several keys, and an editor's encoding", async () => {
  const text = `\ufeff# public key: ${recipient}\r\n${otherKey}\r\n\r\n  ${key} \r\n`;
  for (const content of [text, Buffer.from(text, "utf16le")]) {
    assert.ok(TEXT.equals(await (await decryptWith([fileWith(content)]))(encrypted)));
  }
});

test("each mistake is named, and no key is quoted", async () => {
  const open = async (content: string | Uint8Array, bytes = encrypted) => (await decryptWith([fileWith(content)]))(bytes);
  const mistakes: ReadonlyArray<readonly [() => Promise<unknown>, RegExp]> = [
    [() => encryptTo([recipient, recipient.slice(0, -1)]), /^recipient 2 is not a public key/],
    [() => encryptTo([key]), /is a private key/],
    [() => decryptWith([key]), /not the name of its file/],
    [() => decryptWith([join(scratch, "none")]), /ENOENT/],
    [() => open(key.slice(0, -1)), /cut short/],
    [() => open(recipient), /holds no private key/],
    [() => open(encrypted), /itself encrypted/],
    [() => open(otherKey), /another key/],
    [() => open(key, encrypted.subarray(0, -1)), /damaged/],
  ];
  for (const [make, message] of mistakes) {
    await assert.rejects(make, { name: "CliError", message });
    await assert.rejects(make, (error) => !inspect(error).toUpperCase().includes(key.slice(20, 40)));
  }
});
