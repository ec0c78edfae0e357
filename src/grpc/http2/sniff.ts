/** Detects a connection's protocol from its first bytes. */
import { PREFACE } from "./frames.ts";

/** "more": further bytes are needed to tell. */
export type Protocol = "http2" | "tls" | "other" | "more";

/** The first byte of every TLS connection: the type of a handshake record. */
const TLS_HANDSHAKE = 0x16;

/** The protocol of a connection that starts with `bytes`. */
export function sniffProtocol(bytes: Uint8Array): Protocol {
  if (bytes[0] === TLS_HANDSHAKE) {
    return "tls";
  }
  const length = Math.min(bytes.length, PREFACE.length);
  for (let i = 0; i < length; i++) {
    if (bytes[i] !== PREFACE[i]) {
      return "other";
    }
  }
  return length === PREFACE.length ? "http2" : "more";
}
