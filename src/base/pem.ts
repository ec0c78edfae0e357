/** Says in plain words why a PEM file is not what it should be. OpenSSL's reasons, such as "unsupported", help nobody. */
import { zeroBytesNote } from "./encoding.ts";

/** What a PEM file can hold. */
export type PemKind = "certificate" | "private key" | "public key";

const LABELS: Readonly<Record<PemKind, RegExp>> = {
  certificate: /-----BEGIN [A-Z0-9 ]*CERTIFICATE-----/,
  "private key": /-----BEGIN [A-Z0-9 ]*PRIVATE KEY-----/,
  "public key": /-----BEGIN [A-Z0-9 ]*PUBLIC KEY-----/,
};

/** A clause that begins with "it"; undefined if the labels in `text` show nothing wrong. */
export function pemProblem(text: string, wanted: PemKind): string | undefined {
  if (!LABELS[wanted].test(text)) {
    const found = Object.entries(LABELS).find(([, label]) => label.test(text))?.[0];
    return found === undefined ? `it holds no ${wanted} in PEM form${zeroBytesNote(text)}` : `it holds no ${wanted}, but a ${found}`;
  }
  if (wanted === "private key" && /BEGIN ENCRYPTED PRIVATE KEY|Proc-Type: 4,ENCRYPTED/.test(text)) {
    return "it has a passphrase, which `openssl pkey -in FILE -out NEW` removes";
  }
  return wanted === "private key" && text.includes("BEGIN OPENSSH") ? "it holds a key in the form of SSH, not in PEM form" : undefined;
}
