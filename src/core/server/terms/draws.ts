/** Numbers from true randomness: seeds of generators, and nonces. */
import type { Random } from "../../ports/random.ts";

/** A seed of 48 bits. */
export function drawSeed(random: Random): number {
  return Number.parseInt(random.bytes(6).toHex(), 16);
}

/** 64 unpredictable bits. */
export function drawNonce(random: Random): bigint {
  return BigInt(`0x${random.bytes(8).toHex()}`);
}
