/**
 * Certificate revocation lists (RFC 5280 §5). OpenSSL's own check would refuse every certificate of an authority without a list, and all
 * once a list has expired. As in etcd, a list is only looked up: its signature and dates are not checked, so it can never admit anybody.
 */
import type { X509Certificate } from "node:crypto";
import { check, INTEGER, inside, SEQUENCE, type Value, valuesIn } from "./der.js";

/** The ids of revoked certificates. */
export type Revoked = ReadonlySet<string>;

const PEM_LIST = /-----BEGIN X509 CRL-----([^-]+)-----END X509 CRL-----/g;
const [UTC_TIME, GENERALIZED_TIME] = [0x17, 0x18];
const COMMON_NAME = "550403";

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

/** The id under which a list would name `certificate`. */
export function idOf(certificate: X509Certificate): string {
  const { issuer, serialNumber } = certificate.toLegacyObject();
  const serial = BigInt(`0x${serialNumber.replace("-", "")}`);
  return idFrom(String(issuer?.CN ?? ""), serialNumber.startsWith("-") ? -serial : serial);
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
