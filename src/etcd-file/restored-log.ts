/** The log that etcd's `snapshot restore` writes beside the database: who the server is, and the members of the new cluster. */
import { byteString, MalformedBytes } from "../base/bytes.js";
import { Fields } from "./fields.js";

/** The types of etcd's records that matter here. */
const METADATA = 1n;
const ENTRY = 2n;
const SNAPSHOT = 5n;
const LENGTH_BYTES = 8;

export type RestoredMember = { readonly name: string; readonly peerUrls: readonly string[]; readonly isOwn: boolean };

/**
 * The members in the first bytes of a log. Undefined unless the log is as a restore leaves it: entries of term 1 that add the members,
 * then a snapshot, then nothing. Whatever etcd does later, even an election, it first appends there.
 */
export function restoredMembers(log: Uint8Array): readonly RestoredMember[] | undefined {
  try {
    const records = recordsOf(log);
    const ofType = (type: bigint) => records.filter((record) => record.int64(1) === type).map((record) => new Fields(record.bytes(3)));
    const entries = ofType(ENTRY);
    if (records.at(-1)?.int64(1) !== SNAPSHOT || entries.length === 0 || entries.some((entry) => entry.int64(2) !== 1n)) {
      return undefined;
    }
    return entries.map((entry) => {
      const change = new Fields(entry.bytes(4));
      const { name, peerURLs } = JSON.parse(byteString(change.bytes(4)));
      return { name: String(name), peerUrls: [peerURLs].flat().map(String), isOwn: change.int64(3) === ofType(METADATA)[0]?.int64(1) };
    });
  } catch (error) {
    if (error instanceof MalformedBytes || error instanceof SyntaxError) {
      return undefined;
    }
    throw error;
  }
}

/** Each record follows its length, and is padded to 8 bytes. Zeros end the log. */
function recordsOf(log: Uint8Array): readonly Fields[] {
  const view = new DataView(log.buffer, log.byteOffset, log.length);
  const records: Fields[] = [];
  for (let at = LENGTH_BYTES; at <= log.length; ) {
    const length = view.getUint32(at - LENGTH_BYTES, true);
    if (length === 0) {
      return records;
    }
    records.push(new Fields(log.subarray(at, at + length)));
    at += Math.ceil(length / LENGTH_BYTES) * LENGTH_BYTES + LENGTH_BYTES;
  }
  throw new MalformedBytes("the log goes on");
}
