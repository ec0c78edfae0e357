/** The log that etcd's `snapshot restore` writes beside the database: who the server is, and the members of the new cluster. */
import { byteString, MalformedBytes } from "../../base/bytes.ts";
import { Fields } from "./fields.ts";
import { LENGTH_BYTES, RECORD, recordsOf } from "./log.ts";

export type RestoredMember = { readonly name: string; readonly peerUrls: readonly string[]; readonly isOwn: boolean };

/**
 * The members in the first bytes of a log. Undefined unless the log is as a restore leaves it: entries of term 1 that add the members,
 * then a snapshot, then nothing. Whatever etcd does later, even an election, it first appends there.
 */
export function restoredMembers(log: Uint8Array): readonly RestoredMember[] | undefined {
  try {
    const records = [...recordsOf(log)];
    const ofType = (type: bigint) => records.filter((record) => record.type === type).map(({ data }) => data);
    const entries = ofType(RECORD.entry);
    const hasEnded = records.at(-1)?.type === RECORD.snapshot && log.subarray(-LENGTH_BYTES).every((byte) => byte === 0);
    if (!hasEnded || entries.length === 0 || entries.some((entry) => entry.int64(2) !== 1n)) {
      return undefined;
    }
    return entries.map((entry) => {
      const change = new Fields(entry.bytes(4));
      const { name, peerURLs } = JSON.parse(byteString(change.bytes(4)));
      return {
        name: String(name),
        peerUrls: [peerURLs].flat().map(String),
        isOwn: change.int64(3) === ofType(RECORD.metadata)[0]?.int64(1),
      };
    });
  } catch (error) {
    if (error instanceof MalformedBytes || error instanceof SyntaxError) {
      return undefined;
    }
    throw error;
  }
}
