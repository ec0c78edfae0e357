/** Randomness for tests that care which number is drawn. */
import type { Random } from "../../ports/random.ts";

/** Draws what `next` gives, in as many bytes as are asked for. */
export function randomOf(next: () => bigint): Random {
  return {
    bytes: (count) => {
      const drawn = next();
      return Uint8Array.from({ length: count }, (_, i) => Number((drawn >> BigInt(8 * (count - 1 - i))) & 0xffn));
    },
  };
}
