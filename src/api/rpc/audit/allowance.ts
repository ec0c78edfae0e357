/** Limits the lines that callers without a login cause in the audit log, and counts the rest by their hosts. */
import { utf8Encode } from "../../../base/utf8.ts";

/** What may be written at once, after a quiet time. */
export const BURST_BYTES = 1024 * 1024;
/** About a line a second, or 22 MB a day. */
const BYTES_A_SECOND = 256;
/** With less left than this, a line is not even worded. */
const LINE_BYTES_MIN = 256;
/** Further hosts are counted together, under "". */
export const HOSTS_MAX = 8;

export class Allowance {
  private bytes = BURST_BYTES;
  private filledAt = 0;
  private omitted = new Map<string, number>();

  /** The line, or undefined if it is left out. `address` is the caller's, `now` in microseconds. */
  admit(address: string, lineOf: () => string, now: number): string | undefined {
    this.bytes = Math.min(BURST_BYTES, this.bytes + ((now - this.filledAt) / 1_000_000) * BYTES_A_SECOND);
    this.filledAt = now;
    const line = this.bytes < LINE_BYTES_MIN ? undefined : lineOf();
    const bytes = line === undefined ? Number.POSITIVE_INFINITY : utf8Encode(line).length;
    const fits = bytes <= this.bytes;
    // A line that does not fit is charged too: wording it was work.
    this.bytes = line === undefined ? this.bytes : Math.max(0, this.bytes - bytes);
    if (fits) {
      return line;
    }
    const host = address.replace(/:\d+$/, "");
    const name = this.omitted.has(host) || this.omitted.size < HOSTS_MAX ? host : "";
    this.omitted.set(name, (this.omitted.get(name) ?? 0) + 1);
    return undefined;
  }

  /** The lines that were left out since the last call, by host. */
  takeOmitted(): ReadonlyMap<string, number> {
    const { omitted } = this;
    this.omitted = new Map();
    return omitted;
  }
}
