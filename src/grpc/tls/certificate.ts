/** What one certificate says. Node reads most of it; the fields that it does not show are picked from the DER that it has parsed. */
import type { X509Certificate } from "node:crypto";
import { isIP } from "node:net";
import type { CertificateLabel } from "../terms/caller.ts";
import { BOOLEAN, check, INTEGER, inside, type Value, valuesIn } from "./der.ts";

/** The extensions that verification knows, by their object identifiers in hex. */
export const EXTENSION = {
  keyUsage: "551d0f",
  altNames: "551d11",
  basicConstraints: "551d13",
  nameConstraints: "551d1e",
  crlPoints: "551d1f",
  policies: "551d20",
  policyMappings: "551d21",
  policyConstraints: "551d24",
  extendedKeyUsage: "551d25",
  inhibitAnyPolicy: "551d36",
} as const;

const [VERSION, EXTENSIONS, DNS_NAME] = [0xa0, 0xa3, 0x82];

export type Fields = {
  readonly isVersion1: boolean;
  /** The object identifier of its signature's algorithm, in hex. */
  readonly algorithm: string;
  readonly issuer: Buffer;
  readonly subject: Buffer;
  readonly extensions: ReadonlyMap<string, { readonly isCritical: boolean; readonly der: Buffer }>;
};

/** Calls `read` once for each certificate. Its result must depend on nothing else, such as the time. */
export function onceEach<T>(read: (certificate: X509Certificate) => T): (certificate: X509Certificate) => T {
  const results = new WeakMap<X509Certificate, T>();
  return (certificate) => results.getOrInsertComputed(certificate, read);
}

/** Throws if the certificate is malformed, or has an extension twice. */
export const fieldsOf = onceEach((certificate): Fields => {
  const all = inside(inside(valuesIn(certificate.raw)[0])[0]);
  const isVersion1 = all[0]?.tag !== VERSION;
  const [, algorithm, issuer, , subject, , ...rest] = isVersion1 ? all : all.slice(1);
  const listed = rest.flatMap(({ tag, content }) => (tag === EXTENSIONS ? inside(valuesIn(content)[0]) : [])).map(inside);
  const extensions = new Map(
    listed.map(([id, ...parts]) => {
      const isCritical = parts[0]?.tag === BOOLEAN && parts[0].content.some((byte) => byte !== 0);
      return [contentOf(id).toString("hex"), { isCritical, der: contentOf(parts.at(-1)) }];
    }),
  );
  check(extensions.size === listed.length);
  const names = { issuer: contentOf(issuer), subject: contentOf(subject) };
  return { isVersion1, algorithm: contentOf(inside(algorithm)[0]).toString("hex"), ...names, extensions };
});

/** The items of an extension that is a list; none if it is absent. */
export function itemsOf({ extensions }: Fields, id: string): readonly Value[] {
  const extension = extensions.get(id);
  return extension === undefined ? [] : inside(valuesIn(extension.der)[0]);
}

/** How many authorities may stand below this one. */
export function pathLengthOf(fields: Fields): number {
  const length = itemsOf(fields, EXTENSION.basicConstraints).find(({ tag }) => tag === INTEGER)?.content;
  return length === undefined ? Number.POSITIVE_INFINITY : length.readIntBE(0, length.length);
}

/** As in Go, the last of several counts: Active Directory writes `CN=Users/CN=alice`. */
export const commonNameOf = onceEach((certificate): string => [certificate.toLegacyObject().subject?.CN].flat().at(-1) ?? "");

/** Longer texts are cut, because anybody can show a certificate. */
const LABEL_LENGTH_MAX = 128;

export function labelOf(certificate: X509Certificate): CertificateLabel {
  const cut = (text = ""): string => text.slice(0, LABEL_LENGTH_MAX);
  return {
    commonName: cut(commonNameOf(certificate)),
    issuer: cut(certificate.issuer).replaceAll("\n", ", "),
    serial: cut(certificate.serialNumber),
    validTo: certificate.validTo,
  };
}

/** The DNS names among its alternative names, in lower case. */
export function hostNamesOf(certificate: X509Certificate): readonly string[] {
  const names = itemsOf(fieldsOf(certificate), EXTENSION.altNames).filter(({ tag }) => tag === DNS_NAME);
  return names.map(({ content }) => content.toString("latin1").toLowerCase());
}

/** Whether its alternative names cover `host`. As in Go, a wildcard is a whole first label, and `*.etcd` is one too. */
export function namesHost(certificate: X509Certificate, host: string): boolean {
  const bare = host.replace(/^\[(.*)\]$|\.$/, "$1").toLowerCase();
  return isIP(bare) === 0
    ? hostNamesOf(certificate).some((name) => name === bare || name === bare.replace(/^[^.]+\./, "*."))
    : certificate.checkIP(bare.replace(/%.*/, "")) !== undefined;
}

function contentOf(value: Value | undefined): Buffer {
  check(value !== undefined);
  return value.content;
}
