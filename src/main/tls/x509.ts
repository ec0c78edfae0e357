/** Signs certificates, by @peculiar/x509. It must never touch a file. */
import "@abraham/reflection"; // the library needs it, and before itself
import { createPublicKey, type KeyObject, webcrypto } from "node:crypto";
import { isIP } from "node:net";
import * as x509 from "@peculiar/x509";

/** A certificate in PEM form, and its private key. */
export type Authority = { readonly cert: string; readonly key: KeyObject };

/** Whom a certificate is for. The name is the common name; a server has none, so that it can never pass as a user. */
export type Subject =
  | { readonly kind: "authority"; readonly name: string }
  | { readonly kind: "server"; readonly hosts: readonly string[] }
  | { readonly kind: "user"; readonly name: string; readonly hosts?: readonly string[]; readonly serial?: bigint };

/** A certificate is valid from this long ago, for machines whose clocks are behind. */
const BACKDATED_MS = 3_600_000;
const CURVES: Readonly<Record<string, string>> = { prime256v1: "P-256", secp384r1: "P-384", secp521r1: "P-521" };

/** Whether `sign` can use the key for an authority. */
export function canSign(key: KeyObject): boolean {
  return algorithmOf(key) !== undefined;
}

/** The certificate for `subject` and its `key`, in PEM form. Without `authority` it signs itself. */
export async function sign(subject: Subject, key: KeyObject, notAfter: Date, authority?: Authority): Promise<string> {
  const signer = authority?.key ?? key;
  const signingAlgorithm = algorithmOf(signer) ?? { name: "" };
  const issuer = authority && new x509.X509Certificate(authority.cert);
  const issuerKeyId = issuer?.getExtension(x509.SubjectKeyIdentifierExtension)?.keyId;
  const publicKey = new x509.PublicKey(createPublicKey(key).export({ type: "spki", format: "der" }));
  const name = new x509.Name([subject.kind === "server" ? { O: ["Synod server"] } : { CN: [{ utf8String: subject.name }] }]);
  const certificate = await x509.X509CertificateGenerator.create({
    subject: name,
    ...("serial" in subject && { serialNumber: subject.serial.toString(16) }),
    issuer: issuer?.subjectName ?? name,
    notBefore: new Date(Date.now() - BACKDATED_MS),
    notAfter,
    publicKey,
    signingAlgorithm,
    signingKey: await webcrypto.subtle.importKey("pkcs8", signer.export({ type: "pkcs8", format: "der" }), signingAlgorithm, false, [
      "sign",
    ]),
    extensions: [
      ...usesOf(subject),
      await x509.SubjectKeyIdentifierExtension.create(publicKey),
      ...(issuerKeyId === undefined ? [] : [new x509.AuthorityKeyIdentifierExtension(issuerKeyId)]),
    ],
  });
  return `${certificate.toString("pem")}\n`;
}

/** The common name and the hosts of a certificate in PEM form. */
export function namesIn(cert: string): { readonly name: string | undefined; readonly hosts: readonly string[] } {
  const certificate = new x509.X509Certificate(cert);
  const names = certificate.getExtension(x509.SubjectAlternativeNameExtension)?.names.items ?? [];
  return {
    name: certificate.subjectName.getField("CN")[0],
    hosts: names.filter(({ type }) => type === "dns" || type === "ip").map(({ value }) => value),
  };
}

function usesOf(subject: Subject): readonly x509.Extension[] {
  const { digitalSignature, keyCertSign, cRLSign } = x509.KeyUsageFlags;
  const { serverAuth, clientAuth } = x509.ExtendedKeyUsage;
  if (subject.kind === "authority") {
    return [new x509.BasicConstraintsExtension(true, 0, true), new x509.KeyUsagesExtension(keyCertSign | cRLSign, true)];
  }
  const leaf = [new x509.BasicConstraintsExtension(false, undefined, true), new x509.KeyUsagesExtension(digitalSignature, true)];
  if (!subject.hosts?.length) {
    return [...leaf, new x509.ExtendedKeyUsageExtension([clientAuth])];
  }
  const names = subject.hosts.map((value) => ({ type: isIP(value) === 0 ? ("dns" as const) : ("ip" as const), value }));
  // A server is also a client: of the other servers.
  return [...leaf, new x509.ExtendedKeyUsageExtension([serverAuth, clientAuth]), new x509.SubjectAlternativeNameExtension(names)];
}

function algorithmOf(key: KeyObject): { readonly name: string; readonly hash?: string; readonly namedCurve?: string } | undefined {
  if (key.asymmetricKeyType === "rsa") {
    return { name: "RSASSA-PKCS1-v1_5", hash: "SHA-256" };
  }
  const namedCurve = CURVES[key.asymmetricKeyDetails?.namedCurve ?? ""];
  return namedCurve === undefined ? undefined : { name: "ECDSA", hash: "SHA-256", namedCurve };
}
