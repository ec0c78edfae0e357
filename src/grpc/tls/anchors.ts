/**
 * Makes every certificate in a server's file of authorities an anchor for OpenSSL, as it is in Go. OpenSSL wants a self-signed root above
 * an issuing authority, and that root would admit its other authorities too. Node's `allowPartialTrustChain` has no effect on servers.
 */
import { X509Certificate } from "node:crypto";
import { PEM_CERTIFICATE } from "./chain.ts";

/** The extended key usages that allow a caller: clientAuth, and any. */
const CALLER_USAGES = ["1.3.6.1.5.5.7.3.2", "2.5.29.37.0"];
/** OpenSSL's trust settings, which follow a certificate: in DER, a list of one purpose, clientAuth. */
const TRUSTED_FOR_CALLERS = Buffer.from("300c300a06082b06010505070302", "hex");

/** `ca` with trust settings for the certificates that are no roots. Those replace the check of a certificate's usages, so it is made here. */
export function anchorsOf(ca: string): string {
  return ca.replace(PEM_CERTIFICATE, (text) => {
    const certificate = new X509Certificate(text);
    if (certificate.subject === certificate.issuer || !isForCallers(certificate)) {
      return text;
    }
    const trusted = Buffer.concat([certificate.raw, TRUSTED_FOR_CALLERS]).toString("base64");
    return `-----BEGIN TRUSTED CERTIFICATE-----\n${trusted.replace(/.{1,64}/g, "$&\n")}-----END TRUSTED CERTIFICATE-----`;
  });
}

function isForCallers({ keyUsage = CALLER_USAGES }: X509Certificate): boolean {
  return keyUsage.some((usage) => CALLER_USAGES.includes(usage));
}
