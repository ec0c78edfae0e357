/** Why a TLS handshake failed, in words for people. Must never hide a code that it does not know. */

const UNTRUSTED = "was signed by an authority that is not trusted here";
/** By the code of the verification: what is wrong with a certificate. */
const FLAWS: Readonly<Record<string, string>> = {
  CERT_HAS_EXPIRED: "has expired",
  CERT_NOT_YET_VALID: "is not valid yet: compare the clocks of both machines",
  CERT_REVOKED: "has been revoked",
  CERT_SIGNATURE_FAILURE: UNTRUSTED,
  DEPTH_ZERO_SELF_SIGNED_CERT: UNTRUSTED,
  SELF_SIGNED_CERT_IN_CHAIN: UNTRUSTED,
  INVALID_PURPOSE: "is not made for this use: a caller needs the extended key usage clientAuth, a server serverAuth",
  UNABLE_TO_GET_ISSUER_CERT: UNTRUSTED,
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: UNTRUSTED,
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: UNTRUSTED,
};

const REJECTED = "it does not accept our certificate";
export const OTHER_VERSION = "it allows no version of TLS that we do (tls_min_version, tls_max_version)";
export const NO_TLS = "it does not speak TLS";
/** By what OpenSSL says of the handshake: what the other side did or lacks. From version 3.2 on it says "ssl/tls" for "sslv3". */
const REASONS: Readonly<Record<string, string>> = {
  "no shared cipher": "it knows no cipher that we use",
  "no suitable signature algorithm": "it asks for a certificate, and this port has none",
  "packet length too long": NO_TLS,
  "sslv3 alert bad certificate": REJECTED,
  "sslv3 alert certificate expired": REJECTED,
  "sslv3 alert certificate unknown": REJECTED,
  "sslv3 alert handshake failure": "it has no TLS, or needs a client certificate",
  "tlsv13 alert certificate required": "it wants a certificate of ours",
  "tlsv1 alert unknown ca": REJECTED,
  "tlsv1 alert protocol version": OTHER_VERSION,
  "unsupported protocol": OTHER_VERSION,
  "wrong version number": NO_TLS,
};
/** Extracts OpenSSL's reason from an error message. The code does not help: for a failed write it is just EPROTO. */
const SAID_BY_OPENSSL = /SSL routines:[^:]*:([^:]+):/;

/** The problem with a certificate. The text completes a sentence that begins "The certificate". */
export function certificateFlaw(code: string, reason = code): string {
  return FLAWS[code] ?? `is not accepted (${reason})`;
}

/** Why the other side, or we, did not accept the proof that was given; undefined where the connection failed for another reason. */
export function handshakeProblem({ code = "", message }: NodeJS.ErrnoException): string | undefined {
  return (
    REASONS[SAID_BY_OPENSSL.exec(message)?.[1]?.replace("ssl/tls", "sslv3") ?? ""] ??
    (code in FLAWS ? `its certificate ${certificateFlaw(code)}` : undefined)
  );
}
