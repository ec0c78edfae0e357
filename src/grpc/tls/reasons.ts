/** Why a TLS handshake failed: a code for programs, and words for people. Must never hide a code that it does not know. */

/** The codes of a connection that failed because one side did not accept the proof of the other. */
export const REFUSED = {
  untrustedAuthority: "EUNTRUSTED",
  outOfDate: "EOUTOFDATE",
  otherHost: "EOTHERHOST",
  ourCertificate: "EOURCERT",
  otherSecret: "EOTHERSECRET",
  otherVersion: "EOTHERVERSION",
  /** A Synod server without a certificate answers so. */
  noCommonCipher: "ENOCIPHER",
  /** The handshake was answered in plain text. */
  noTls: "ENOTLS",
  other: "EPROOF",
} as const;

/** The code of a handshake that got no answer but the end of its connection: from a plain etcd, or a proxy whose server is down. */
export const CLOSED_EARLY = "ECLOSEDEARLY";

export type HandshakeProblem = { readonly code: string; readonly text: string };

const UNTRUSTED = { code: REFUSED.untrustedAuthority, text: "was signed by an authority that is not trusted here" };
/** By the code of the verification: what is wrong with a certificate. */
const FLAWS: Readonly<Record<string, HandshakeProblem>> = {
  CERT_HAS_EXPIRED: { code: REFUSED.outOfDate, text: "has expired" },
  CERT_NOT_YET_VALID: { code: REFUSED.outOfDate, text: "is not valid yet: compare the clocks of both machines" },
  CERT_REVOKED: otherProblem("has been revoked"),
  CERT_SIGNATURE_FAILURE: UNTRUSTED,
  DEPTH_ZERO_SELF_SIGNED_CERT: UNTRUSTED,
  SELF_SIGNED_CERT_IN_CHAIN: UNTRUSTED,
  INVALID_PURPOSE: otherProblem("is not made for this use: a caller needs the extended key usage clientAuth, a server serverAuth"),
  UNABLE_TO_GET_ISSUER_CERT: UNTRUSTED,
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: UNTRUSTED,
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: UNTRUSTED,
};

const REJECTED = { code: REFUSED.ourCertificate, text: "it does not accept our certificate" };
const OTHER_VERSION = { code: REFUSED.otherVersion, text: "it allows no version of TLS that we do (tls_min_version, tls_max_version)" };
const PLAIN_TEXT = { code: REFUSED.noTls, text: "it does not speak TLS" };
/** By what OpenSSL says of the handshake: what the other side did or lacks. From version 3.2 on it says "ssl/tls" for "sslv3". */
const REASONS: Readonly<Record<string, HandshakeProblem>> = {
  "no shared cipher": otherProblem("it knows no cipher that we use"),
  "no suitable signature algorithm": otherProblem("it asks for a certificate, and this port has none"),
  "packet length too long": PLAIN_TEXT,
  "sslv3 alert bad certificate": REJECTED,
  "sslv3 alert certificate expired": REJECTED,
  "sslv3 alert certificate unknown": REJECTED,
  "sslv3 alert handshake failure": { code: REFUSED.noCommonCipher, text: "it has no TLS, or needs a client certificate" },
  "tlsv13 alert certificate required": { code: REFUSED.ourCertificate, text: "it wants a certificate of ours" },
  "tlsv1 alert unknown ca": REJECTED,
  "tlsv1 alert protocol version": OTHER_VERSION,
  "unsupported protocol": OTHER_VERSION,
  "wrong version number": PLAIN_TEXT,
};
/** Extracts OpenSSL's reason from an error message. The code does not help: for a failed write it is just EPROTO. */
const SAID_BY_OPENSSL = /SSL routines:[^:]*:([^:]+):/;

/** Whether the code of a failed connection is one of `REFUSED`. */
export function isRefusedProof(code: unknown): boolean {
  return Object.values<unknown>(REFUSED).includes(code);
}

/** A refusal that no program needs to tell from others. */
export function otherProblem(text: string): HandshakeProblem {
  return { code: REFUSED.other, text };
}

/** The problem with a certificate. The text completes a sentence that begins "The certificate". */
export function certificateFlaw(code: string, reason = code): HandshakeProblem {
  return FLAWS[code] ?? otherProblem(`is not accepted (${reason})`);
}

/** A flaw of the other side's certificate, as the problem of the handshake. */
export function ofItsCertificate({ code, text }: HandshakeProblem): HandshakeProblem {
  return { code, text: `its certificate ${text}` };
}

/** What OpenSSL's error says of the handshake; undefined where the connection failed for another reason. */
export function handshakeProblem({ code = "", message }: NodeJS.ErrnoException): HandshakeProblem | undefined {
  return (
    REASONS[SAID_BY_OPENSSL.exec(message)?.[1]?.replace("ssl/tls", "sslv3") ?? ""] ??
    (code in FLAWS ? ofItsCertificate(certificateFlaw(code)) : undefined)
  );
}
