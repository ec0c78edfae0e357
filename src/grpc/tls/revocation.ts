/**
 * Certificate revocation lists (RFC 5280 §5). OpenSSL's own check would refuse every certificate of an authority without a list, and all
 * once a list has expired. As in etcd, a list is only looked up: its signature and dates are not checked, so it can never admit anybody.
 */

import type { X509Certificate } from "node:crypto";
import { zeroBytesNote } from "../../base/encoding.ts";
import { type Hash64, hashOfWords, hashWords } from "../../base/hash64.ts";
import { check, eachValueIn, INTEGER, inside, SEQUENCE, type Value, valuesIn } from "./der.ts";

const PEM_LIST = /-----BEGIN X509 CRL-----([^-]+)-----END X509 CRL-----/g;
const [UTC_TIME, GENERALIZED_TIME] = [0x17, 0x18];
const COMMON_NAME = "550403";
/** An entry with a serial number of one byte and a date has 20. */
const ENTRY_BYTES_MIN = 16;

/** One list: the hash of its issuer, and the DER of its entries. */
type List = { readonly issuer: number; readonly entries: Buffer };

/**
 * The ids of revoked certificates. A list may be long, so an id is a hash of 64 bits. With the longest list, one innocent
 * certificate in 10^13 is refused.
 */
export class Revoked {
  /** The last serial number of each issuer, with which a trial can show that its list holds. */
  readonly samples: readonly bigint[];
  private readonly sorted: BigUint64Array;

  constructor(ids: BigUint64Array, samples: readonly bigint[]) {
    this.sorted = ids.sort();
    this.samples = samples;
  }

  get size(): number {
    return this.sorted.length;
  }

  /** `id` is from `idOf`. */
  has(id: string): boolean {
    return this.includes(BigInt(`0x${id}`));
  }

  /** Whether it revokes a certificate that `before` does not. */
  addsTo(before: Revoked | undefined): boolean {
    return this.sorted.some((id) => before?.includes(id) !== true);
  }

  private includes(id: bigint): boolean {
    let [from, end] = [0, this.sorted.length];
    while (from < end) {
      const middle = (from + end) >>> 1;
      if ((this.sorted[middle] ?? id) < id) {
        from = middle + 1;
      } else {
        end = middle;
      }
    }
    return this.sorted[from] === id;
  }
}

/** The entries of one or more lists in PEM form. Throws if there is none, or one is damaged. */
export function revokedInPem(text: string): Revoked {
  const lists = [...text.matchAll(PEM_LIST)].map(([, base64 = ""]) => Buffer.from(base64, "base64"));
  if (lists.length === 0) {
    throw new Error(`it holds no revocation list${zeroBytesNote(text)}`);
  }
  check(lists.length === text.split("-----BEGIN X509 CRL").length - 1);
  return revokedIn(lists.flatMap(valuesIn).map(listOf));
}

/** The same for lists in DER form. */
export function revokedInDer(bytes: Buffer): Revoked {
  return revokedIn(valuesIn(bytes).map(listOf));
}

/** The id under which a list would name `certificate`. */
export function idOf(certificate: X509Certificate): Hash64 {
  const serial = inside(inside(valuesIn(certificate.raw)[0])[0]).find(({ tag }) => tag === INTEGER);
  const issuer = issuerOf(String(certificate.toLegacyObject().issuer?.CN ?? ""));
  return hashOfWords(...hashWords(serialOf(serial), issuer));
}

function revokedIn(lists: readonly List[]): Revoked {
  check(lists.length > 0);
  const bytes = lists.reduce((sum, { entries }) => sum + entries.length, 0);
  const ids = new BigUint64Array(Math.floor(bytes / ENTRY_BYTES_MIN));
  const lastSerials = new Map<number, Buffer>();
  let count = 0;
  for (const { issuer, entries } of lists) {
    for (const { tag, content } of eachValueIn(entries)) {
      check(tag === SEQUENCE && count < ids.length);
      const [first] = eachValueIn(content);
      const serial = serialOf(first);
      lastSerials.set(issuer, serial);
      const [high, low] = hashWords(serial, issuer);
      ids[count++] = (BigInt(high) << 32n) | BigInt(low);
    }
  }
  const samples = [...lastSerials.values()].map((serial) => BigInt.asIntN(8 * serial.length, BigInt(`0x${serial.toString("hex")}`)));
  return new Revoked(ids.subarray(0, count), samples);
}

function listOf(list: Value): List {
  const fields = inside(inside(list)[0]);
  const [, issuer, issued, ...rest] = fields[0]?.tag === INTEGER ? fields.slice(1) : fields; // the version is optional
  check(issued?.tag === UTC_TIME || issued?.tag === GENERALIZED_TIME);
  const attributes = inside(issuer).flatMap(({ content }) => valuesIn(content).map(inside));
  const name = attributes.flatMap(([type, text]) =>
    type?.content.toString("hex") === COMMON_NAME ? [text?.content.toString("latin1")] : [],
  );
  return { issuer: issuerOf(name.join()), entries: rest.find(({ tag }) => tag === SEQUENCE)?.content ?? Buffer.alloc(0) };
}

/**
 * Serial numbers are unique only within an authority. Tools encode its name anew when they make a list, and drop parts that they do not
 * know, so only the letters and digits of the common name are compared. That errs on the side of refusing.
 */
function issuerOf(commonName: string): number {
  return hashWords(Buffer.from(commonName.replace(/[^a-z0-9]/gi, "").toLowerCase()), 0)[0];
}

/** Some tools pad a serial number, so leading bytes that only repeat its sign do not count. */
function serialOf(serial: Value | undefined): Buffer {
  check(serial?.tag === INTEGER && serial.content.length > 0);
  let bytes = serial.content;
  while (bytes.length > 1 && bytes.readInt16BE(0) === bytes.readInt8(1)) {
    bytes = bytes.subarray(1);
  }
  return bytes;
}
