/** The memory that a server may use, and the care that garbage does not fill it. */
export interface MemoryLimit {
  /** It may change while the server runs. */
  readonly bytes: number;
  /** Work begins that may leave garbage. It is cheap, and changes nothing that the server can see. */
  watch(): void;
}

export const NO_MEMORY_LIMIT: MemoryLimit = { bytes: Number.POSITIVE_INFINITY, watch: () => {} };
