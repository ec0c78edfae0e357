/**
 * The secrets that servers of a cluster share: knowing one proves membership. Usually there is one; while a cluster changes it there are
 * two. Reads their text and compares fingerprints; must never put a key itself into a text or onto a wire.
 */

import { zeroBytesNote } from "../../base/encoding.ts";
import type { Secret } from "../terms/caller.ts";

export type { Secret };

/** The only pre-shared-key suite with forward secrecy. TLS 1.3 could not send the caller our hint. */
export const SECRET_CIPHER = "ECDHE-PSK-CHACHA20-POLY1305";

/** Length of a secret; as text it has two hexadecimal digits for each. */
export const SECRET_BYTES = 32;
/** This many fit into the hint that a TLS server gives. */
export const SECRETS_MAX = 8;
const FINGERPRINT_DIGITS = 8;
const KEY_IN_DIGITS = /^[0-9a-f]{64}$/i;
/** Every caller is told the fingerprint, and can test guesses against it at leisure. */
const SECRET_CHARACTERS_MIN = 32;
/** The frame of a PEM file, which everybody knows, or the signs of a binary one. */
const WRONG_FILE = /^-----|[\p{Cc}\ufffd]/u;
/** A comment that an editor has wrapped is known to everybody. The digits are the key that a line with spaces used to give. */
const WITH_SPACES =
  "put # before it. If it is the secret, replace it by the 64 digits from `printf 'synod key\\0%s' 'LINE' | sha256sum`, which mean the same";

export function secretOf(key: Uint8Array): Secret {
  return { key, fingerprint: digestOf("synod secret", key).toString("hex").slice(0, FINGERPRINT_DIGITS) };
}

function digestOf(purpose: string, bytes: Uint8Array): Buffer {
  const { createHash } = process.getBuiltinModule("node:crypto"); // on demand: most programs that import the client have no secret
  return createHash("sha256").update(`${purpose}\0`).update(bytes).digest();
}

/**
 * The secrets in `text`, one a line, the one to be used first on top; empty lines and those that begin with # are skipped. A string says
 * what is wrong with the text, without repeating any of it. 64 hexadecimal digits are the key itself; any other line is hashed.
 */
export function parseSecrets(text: string): readonly Secret[] | string {
  const secrets: Secret[] = [];
  for (const [index, line] of text.split("\n").entries()) {
    const word = line.trim();
    if (word === "" || word.startsWith("#")) {
      continue;
    }
    if (word.length < SECRET_CHARACTERS_MIN || WRONG_FILE.test(word)) {
      return `line ${index + 1} is not a secret${zeroBytesNote(word)}: it must be random text of ${SECRET_CHARACTERS_MIN} characters or more, as from \`openssl rand -hex 32\``;
    }
    if (/\s/.test(word)) {
      return `line ${index + 1} has spaces, so it may be the rest of a comment: ${WITH_SPACES}`;
    }
    secrets.push(secretOf(KEY_IN_DIGITS.test(word) ? Buffer.from(word, "hex") : digestOf("synod key", Buffer.from(word))));
  }
  if (secrets.length === 0 || secrets.length > SECRETS_MAX) {
    return `it holds ${secrets.length} secrets: there must be 1 to ${SECRETS_MAX}, each on a line that does not begin with #`;
  }
  return secrets;
}

/** The fingerprints as a TLS server tells them to a caller, which chooses among its own secrets. */
export function hintOf(secrets: readonly Secret[]): string {
  return secrets.map(({ fingerprint }) => fingerprint).join(" ");
}

/** The first of `secrets` that the giver of `hint` knows, too. */
export function commonSecret(secrets: readonly Secret[], hint: string): Secret | undefined {
  const known = hint.split(" ");
  return secrets.find(({ fingerprint }) => known.includes(fingerprint));
}

/** For people: why the other side, whose hint is `theirs`, and the holder of `ours` do not understand each other, and what helps. */
export function differentSecrets(theirs: string, ours: readonly Secret[]): string {
  if (theirs === "" || ours.length === 0) {
    return "one of us proves itself by a secret, the other by a certificate: set peer_cert, peer_key and peer_ca on all servers or on none";
  }
  return `its secret has the fingerprint ${theirs}, ours ${hintOf(ours)}: copy the secret file of a server that works to the other machine, or give all servers the same SYNOD_SECRET=TEXT`;
}
