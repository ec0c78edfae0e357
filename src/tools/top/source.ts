import type { Uses } from "../../api/operator/certificates.ts";
import type { RateTable } from "../../api/operator/traffic.ts";

/** The load since the sample before. */
export type Sample = {
  /** One for each server that was counted; a watch gives one for all. */
  readonly tables: readonly RateTable[];
  /** What the tables lack. `reason` completes a sentence that begins with `server`. */
  readonly missing: ReadonlyArray<{ readonly server: string; readonly reason: string }>;
  /** By caller: the certificates at each server that was counted. */
  readonly uses?: readonly Uses[];
};

/** Where `synod top` gets its samples. */
export type Source = {
  /** A watch sees writes only. */
  readonly kind: "counters" | "watch";
  /** Sentences that hold for all samples. */
  readonly notes: readonly string[];
  sample(): Promise<Sample>;
};
