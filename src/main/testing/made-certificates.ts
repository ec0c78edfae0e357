/** Certificates for tests, in any hierarchy. */
import "@abraham/reflection";
import { KeyObject, webcrypto } from "node:crypto";
import { isIP } from "node:net";
import * as x509 from "@peculiar/x509";

export const ALGORITHM = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" };
export const [PAST, FUTURE] = [new Date("2020-01-01"), new Date("2120-01-01")];

export type Made = { name: string; serial: string; keys: webcrypto.CryptoKeyPair; cert: string; key: string };
type Wish = { by?: Made; serial?: string; isCa?: boolean; hosts?: string[]; uses?: string[]; keys?: Made["keys"]; notAfter?: Date };

export async function make(name: string, wish: Wish): Promise<Made> {
  const { by, serial = "01", isCa = false, hosts = [], uses = [], notAfter = FUTURE } = wish;
  const keys = wish.keys ?? (await webcrypto.subtle.generateKey(ALGORITHM, true, ["sign", "verify"]));
  const names = hosts.map((value) => ({ type: isIP(value) === 0 ? ("dns" as const) : ("ip" as const), value }));
  const certificate = await x509.X509CertificateGenerator.create({
    ...{ serialNumber: serial, subject: `CN=${name}`, issuer: `CN=${by?.name ?? name}`, notBefore: PAST, notAfter },
    ...{ publicKey: keys.publicKey, signingKey: (by?.keys ?? keys).privateKey, signingAlgorithm: ALGORITHM },
    extensions: [
      new x509.BasicConstraintsExtension(isCa),
      ...(names.length > 0 ? [new x509.SubjectAlternativeNameExtension(names)] : []),
      ...(uses.length > 0 ? [new x509.ExtendedKeyUsageExtension(uses)] : []),
    ],
  });
  const key = KeyObject.from(keys.privateKey).export({ type: "pkcs8", format: "pem" }).toString();
  return { name, serial, keys, key, cert: `${certificate.toString("pem")}\n` };
}
