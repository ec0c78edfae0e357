/** Key files as editors and other tools leave them: a server reads them, or says in plain words what is wrong. */
import { rejects } from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { startServer } from "../../../src/main/embedded/index.ts";
import { ROOT } from "../../support/processes.ts";

const folder = mkdtempSync(join(tmpdir(), "synod-keys-"));
after(() => rmSync(folder, { recursive: true }));
const { privateKey, publicKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
const PRIVATE = privateKey.export({ type: "pkcs8", format: "pem" }).toString();
const PUBLIC = publicKey.export({ type: "spki", format: "pem" }).toString();

function fileOf(name: string, content: string | Buffer): string {
  writeFileSync(join(folder, name), content);
  return join(folder, name);
}

test("keys for JWTs may be UTF-16, or have CR for line ends", async () => {
  const jwtKey = fileOf("utf-16", Buffer.from(`\ufeff${PRIVATE}`, "utf16le"));
  const jwtPublicKey = fileOf("cr", PUBLIC.replaceAll("\n", "\r"));
  await (await startServer({ inMemory: true, jwtMethod: "ES256", jwtKey, jwtPublicKey })).stop();
});

test("a wrong key for TLS or JWTs is refused with its cause", async () => {
  const cert = join(ROOT, "src", "grpc", "testdata", "server.pem");
  const cases = [
    [privateKey.export({ type: "pkcs8", format: "pem", cipher: "aes-128-cbc", passphrase: "p" }), /it has a passphrase, which `openssl/],
    [privateKey.export({ type: "pkcs8", format: "der" }), /it holds no private key in PEM form/],
    [PUBLIC, /it holds no private key, but a public key/],
    [PRIVATE.slice(0, 100), /is damaged or cut short/],
  ] as const;
  for (const [content, cause] of cases) {
    const key = fileOf("key", content);
    await rejects(startServer({ inMemory: true, cert, key }), cause);
    await rejects(startServer({ inMemory: true, jwtMethod: "ES256", jwtKey: key }), cause);
  }
});
