/** When the versions of a key were written, for `history`. The console asks the same call. */
import { Keyspace, type KeyVersion } from "../../api/gen/keyspace_pb.ts";
import { isTimeKnown } from "../../api/operator/write-time.ts";
import type { Caller } from "../../client/calls/caller.ts";
import { hasCode } from "../../client/checks.ts";
import { methodOf } from "../../connect/admin-client.ts";

const HISTORY = methodOf(Keyspace.method.history);
const PAGE_VERSIONS = 100;
const COLUMNS = "before 2027-01-10T08:27:19Z".length;

/** Null is unknown. */
export type Written = { readonly writtenAfter: Date | null; readonly writtenBefore: Date | null };

export class WriteTimes {
  private readonly caller: Caller;
  private readonly request: { readonly key: Uint8Array; readonly limit: number };
  /** Null if the store has no such call. */
  private page: readonly KeyVersion[] | null = [];

  constructor(caller: Caller, key: Uint8Array, limit = PAGE_VERSIONS) {
    this.caller = caller;
    this.request = { key, limit: Math.min(limit, PAGE_VERSIONS) };
  }

  /** Ask for the newest first: one call brings the times of older versions too. */
  async of(revision: number): Promise<Written> {
    const find = (): KeyVersion | undefined => this.page?.find((one) => one.revision === BigInt(revision));
    if (this.page !== null && find() === undefined) {
      this.page = await this.caller.read(HISTORY, { ...this.request, before: BigInt(revision + 1) }).then(
        ({ versions }) => versions,
        (error: unknown) => (hasCode(error, "unsupported") ? null : Promise.reject(error)),
      );
    }
    const found = find();
    return {
      writtenAfter: found?.afterMs ? new Date(Number(found.afterMs)) : null,
      writtenBefore: found === undefined ? null : new Date(Number(found.beforeMs) || Date.now()),
    };
  }
}

export function writtenText({ writtenAfter, writtenBefore }: Partial<Written>): string {
  if (!writtenBefore) {
    return "time unknown";
  }
  const isKnown = isTimeKnown({ afterMs: Number(writtenAfter), beforeMs: Number(writtenBefore) }, Date.now());
  return `${isKnown ? "" : "before "}${writtenBefore.toISOString().replace(/\.\d+/, "")}`.padStart(COLUMNS);
}
