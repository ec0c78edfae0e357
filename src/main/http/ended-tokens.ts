/** The tokens of `synod console` that were logged out at this server. This list holds at once, also if the cluster can record nothing. */
import type { Secret } from "../../grpc/tls/secret.ts";

/** A logout every 43 seconds, for as long as a token lasts. Only holders of the secret can make tokens. */
export const ENDED_MAX = 1000;

/**
 * A token is known by its secret and its expiry, which is all that it says. Its text would not do: base64 has four spellings of one
 * signature.
 */
export class EndedTokens {
  /** When each expires, by its name, in the order of the logouts. */
  private readonly ends = new Map<string, number>();
  /** Tokens that expire no later than this count as ended, so that none works again when it is dropped from `ends`. */
  private floorMs = 0;

  add(secret: Secret, endsAtMs: number): void {
    this.ends.set(nameOf(secret, endsAtMs), endsAtMs);
    const [oldest] = this.ends;
    if (oldest !== undefined && this.ends.size > ENDED_MAX) {
      this.ends.delete(oldest[0]);
      this.floorMs = Math.max(this.floorMs, oldest[1]);
    }
  }

  has(secret: Secret, endsAtMs: number): boolean {
    return endsAtMs <= this.floorMs || this.ends.has(nameOf(secret, endsAtMs));
  }
}

function nameOf({ fingerprint }: Secret, endsAtMs: number): string {
  return `${fingerprint} ${endsAtMs}`;
}
