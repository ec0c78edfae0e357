/**
 * Certificate revocation lists (RFC 5280 §5). OpenSSL's own check would refuse every certificate of an authority without a list, and all
 * once a list has expired. As in etcd, a list is only looked up: its signature and dates are not checked, so it can never admit anybody.
 */
import { X509Certificate } from "node:crypto";
import type { DetailedPeerCertificate } from "node:tls";

/** The ids of revoked certificates. */
export type Revoked = ReadonlySet<string>;

const PEM_LIST = /-----BEGIN X509 CRL-----([^-]+)-----END X509 CRL-----/g;
const [INTEGER, SEQUENCE, UTC_TIME, GENERALIZED_TIME] = [0x02, 0x30, 0x17, 0x18];
const COMMON_NAME = "550403";
/** In the first byte of a length: the other bits count the bytes that hold it. */
const LONG_FORM = 0x80;

/** One value of DER. */
type Value = { readonly tag: number; readonly content: Buffer };

/** The entries of one or more lists in PEM form. Throws if there is none, or one is damaged. */
export function revokedInPem(text: string): Revoked {
  const lists = [...text.matchAll(PEM_LIST)].map(([, base64 = ""]) => Buffer.from(base64, "base64"));
  check(lists.length === text.split("-----BEGIN X509 CRL").length - 1);
  return revokedInDer(Buffer.concat(lists));
}

/** The same for lists in DER form. */
export function revokedInDer(bytes: Buffer): Revoked {
  check(bytes.length > 0);
  return new Set(valuesIn(bytes).flatMap(entriesOf));
}

/** A certificate and those above it, as far as they are known. */
export function chainOf(certificate: DetailedPeerCertificate): readonly DetailedPeerCertificate[] {
  const chain = new Set([certificate]);
  for (const { issuerCertificate } of chain) {
    chain.add(issuerCertificate ?? certificate);
  }
  return [...chain];
}

/** The id under which a list would name `certificate`. */
export function idOf({ issuer, serialNumber }: DetailedPeerCertificate): string {
  const serial = BigInt(`0x${serialNumber.replace("-", "")}`);
  return idFrom(String(issuer?.CN ?? ""), serialNumber.startsWith("-") ? -serial : serial);
}

/**
 * Whether `chain`, which OpenSSL has verified, counts as revoked. Node puts a chain together by names, so a caller could hide a revoked
 * authority behind a forged one: those below the first of the trusted `authorities` must carry their issuers' signatures.
 */
export function isRevoked(chain: readonly DetailedPeerCertificate[], revoked: Revoked, authorities: readonly string[]): boolean {
  const anchor = chain.findIndex(({ fingerprint256 }) => authorities.includes(fingerprint256));
  const isForged = ({ raw, issuerCertificate }: DetailedPeerCertificate): boolean =>
    !new X509Certificate(raw).verify(new X509Certificate(issuerCertificate.raw).publicKey);
  return anchor < 0 || chain.some((one) => revoked.has(idOf(one))) || (anchor > 1 && chain.slice(0, anchor).some(isForged));
}

/**
 * Serial numbers are unique only within an authority. Tools encode its name anew when they make a list, and drop parts that they do not
 * know, so only the letters and digits of the common name are compared. That errs on the side of refusing.
 */
function idFrom(issuerName: string, serial: bigint): string {
  return `${issuerName.replace(/[^a-z0-9]/gi, "").toLowerCase()} ${serial}`;
}

function entriesOf(list: Value): readonly string[] {
  const fields = inside(inside(list)[0]);
  const [, issuer, issued, ...rest] = fields[0]?.tag === INTEGER ? fields.slice(1) : fields; // the version is optional
  check(issued?.tag === UTC_TIME || issued?.tag === GENERALIZED_TIME);
  const attributes = inside(issuer).flatMap(({ content }) => valuesIn(content).map(inside));
  const name = attributes.flatMap(([type, text]) =>
    type?.content.toString("hex") === COMMON_NAME ? [text?.content.toString("latin1")] : [],
  );
  const entries = rest.find(({ tag }) => tag === SEQUENCE);
  return (entries === undefined ? [] : inside(entries)).map((entry) => {
    const [serial] = inside(entry);
    check(serial?.tag === INTEGER && serial.content.length > 0);
    return idFrom(name.join(), BigInt.asIntN(8 * serial.content.length, BigInt(`0x${serial.content.toString("hex")}`)));
  });
}

function inside(sequence: Value | undefined): readonly Value[] {
  check(sequence?.tag === SEQUENCE);
  return valuesIn(sequence.content);
}

function valuesIn(bytes: Buffer): readonly Value[] {
  const values: Value[] = [];
  for (let at = 0; at < bytes.length; ) {
    const first = bytes[at + 1] ?? LONG_FORM;
    const lengthBytes = first < LONG_FORM ? 0 : first - LONG_FORM;
    const from = at + 2 + lengthBytes;
    check(first !== LONG_FORM && lengthBytes <= 4 && from <= bytes.length);
    const end = from + (lengthBytes === 0 ? first : bytes.readUIntBE(at + 2, lengthBytes));
    check(end <= bytes.length);
    values.push({ tag: bytes.readUInt8(at), content: bytes.subarray(from, end) });
    at = end;
  }
  return values;
}

function check(isWellFormed: boolean): asserts isWellFormed {
  if (!isWellFormed) {
    throw new Error("it is not a whole certificate revocation list");
  }
}
