/**
 * Verifies the certificate of a connection's other end by the rules of Go's crypto/x509, which etcd's users have made theirs for. OpenSSL
 * tries only the first authority of a name, and minds a key's usage bits; Go tries every authority, and does not.
 *
 * A certificate passes in two ways only: with a chain to an anchor that keeps every rule here, or with OpenSSL's consent where this file
 * cannot judge. It must never overrule OpenSSL on a rule that it does not check itself.
 */
import type { X509Certificate } from "node:crypto";
import type { TLSSocket } from "node:tls";
import { EXTENSION, type Fields, fieldsOf, itemsOf, onceEach, pathLengthOf } from "./certificate.ts";
import { valuesIn } from "./der.ts";
import { certificateFlaw, type HandshakeProblem, otherProblem } from "./reasons.ts";
import { idOf, type Revoked } from "./revocation.ts";

export const PEM_CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;

/** A certificate, then its issuer, and so on. */
export type Chain = readonly [X509Certificate, ...X509Certificate[]];
export type Trust = {
  readonly anchors: readonly X509Certificate[];
  readonly use: keyof typeof USES;
  readonly revoked: Pick<Revoked, "has"> | undefined;
};

/** Extended key usages, in DER. They are read here because `keyUsage` of a certificate means something else in Deno. */
const USES = { serverAuth: "2b06010505070301", clientAuth: "2b06010505070302" } as const;
const ANY_USE = "551d2500";
/** RSA and ECDSA with SHA-256, -384 or -512; RSA-PSS; Ed25519. */
const STRONG_SIGNATURE = /^(2a864886f70d01010[abcd]|2a8648ce3d04030[234]|2b6570)$/;
const RSA_PSS = "2a864886f70d01010a";
const KEY_KINDS = ["rsa", "ed25519", "prime256v1", "secp384r1", "secp521r1"];
const RSA_BITS_SAFE = 2048;
/** The kinds of alternative names that Go reads: e-mail, DNS, URI and IP. */
const KNOWN_NAMES = [0x81, 0x82, 0x86, 0x87];
const [BIT_STRING, OBJECT_ID] = [0x03, 0x06];
const MALFORMED = otherProblem("is malformed: a field cannot be read, or an extension is there twice");
/** Bounds the signatures that a caller can make us check. Real chains have up to four certificates. */
const SHOWN_MAX = 10;
const PARSED_MAX = 32;

/**
 * The certificates that were shown last, by their bytes: a Kubernetes API server opens 200 connections with the same one. Only what
 * follows from a certificate's bytes is remembered, never a verdict.
 */
const parsed = new Map<string, X509Certificate>();
/** The issuers whose signature on a certificate has been checked and found good. */
const signersOf = onceEach(() => new WeakSet<X509Certificate>());

/** The certificates in PEM text. It skips a damaged one, which then admits nobody. */
export function certificatesIn(pem = ""): readonly X509Certificate[] {
  return (pem.match(PEM_CERTIFICATE) ?? []).flatMap((text) => {
    try {
      return [parse(text)];
    } catch {
      return [];
    }
  });
}

/** The other end's certificate and the issuers that Node finds for it, by names alone. (`getPeerX509Certificate` consumes the issuers.) */
export function shownOn(socket: TLSSocket, anchors: Trust["anchors"]): Chain | undefined {
  const linked = new Set([socket.getPeerCertificate(true)]);
  for (const one of linked) {
    linked.add(one?.issuerCertificate ?? one);
  }
  const [first, ...rest] = [...linked]
    .slice(0, SHOWN_MAX)
    .flatMap((one) => (one?.raw === undefined ? [] : (anchors.find(({ raw }) => raw.equals(one.raw)) ?? parseOnce(one.raw))));
  return first && [first, ...rest];
}

function parseOnce(der: Buffer): X509Certificate {
  const key = der.toString("latin1");
  const certificate = parsed.getOrInsertComputed(key, () => parse(der));
  if (parsed.size > PARSED_MAX) {
    parsed.delete(parsed.keys().next().value ?? "");
  }
  return certificate;
}

/** The chain by which `shown` is trusted, or its flaw. Its text completes a sentence that begins "The certificate". */
export function verify(socket: TLSSocket, shown: Chain, trust: Trust): Chain | HandshakeProblem {
  return guarded(() => verdictOn(socket, shown, trust));
}

/** Whether `shown` has a chain to an anchor that keeps the rules of this file. It proves no key, and so admits no caller. */
export function hasChain(shown: Chain, trust: Trust): boolean {
  const isGood = (chain: Chain): boolean => isSigned(chain) && flawOfChain(chain, trust) === undefined;
  return guarded(() => flawOf(shown[0], trust.use) ?? candidatesFor(shown, trust.anchors).some(isGood)) === true;
}

/**
 * Whether a chain of signatures leads from `certificate` to the key of one of `authorities`, through `issuers`. Dates, usages and
 * revocation do not count: they can only take rights away.
 */
export function descendsFrom(certificate: X509Certificate, issuers: Trust["anchors"], authorities: Trust["anchors"]): boolean {
  const candidates = [...authorities, ...issuers];
  const line = new Set([certificate]);
  for (const child of line) {
    for (const issuer of candidates.filter((one) => !line.has(one) && namesIssuer(child, one) && hasSigned(one, child))) {
      line.add(issuer);
    }
  }
  return authorities.some((authority) => line.has(authority) || authority.raw.equals(certificate.raw));
}

function verdictOn(socket: TLSSocket, shown: Chain, trust: Trust): Chain | HandshakeProblem {
  const flaw = flawOf(shown[0], trust.use);
  if (flaw !== undefined || isRevoked(shown, trust)) {
    return flaw ?? certificateFlaw("CERT_REVOKED");
  }
  const signed = candidatesFor(shown, trust.anchors).filter(isSigned);
  const flaws = signed.map((chain) => flawOfChain(chain, trust) ?? objectionOf(socket, chain));
  const proved = signed[flaws.indexOf(undefined)];
  if (proved !== undefined) {
    return proved;
  }
  // OpenSSL may know a chain that we do not: to a public authority, or by the renewed twin of an issuer that Node shows in its place.
  // No revocation list could be checked against that chain.
  const mayBeHidden = signed.every((chain) => chain.slice(1, -1).some((issuer) => flawOfDates(issuer) !== undefined));
  if (socket.authorized && mayBeHidden && trust.revoked === undefined) {
    return shown;
  }
  // OpenSSL tells only its last objection, and its objection to a key's usage bits is none of ours.
  const code = String(socket.authorizationError ?? "INVALID_PURPOSE");
  return flaws[0] ?? certificateFlaw(code === "INVALID_PURPOSE" ? "UNABLE_TO_GET_ISSUER_CERT" : code, reasonOf(socket));
}

/** Each way from the certificate to an anchor, by names. */
function candidatesFor(shown: Chain, anchors: Trust["anchors"]): readonly Chain[] {
  const [certificate, ...issuers] = shown;
  if (anchors.includes(certificate)) {
    return [[certificate]];
  }
  return shown.flatMap((top, at) =>
    anchors.filter((anchor) => namesIssuer(top, anchor)).map((anchor): Chain => [certificate, ...issuers.slice(0, at), anchor]),
  );
}

function namesIssuer(child: X509Certificate, issuer: X509Certificate): boolean {
  return child.issuer === issuer.subject || child.checkIssued(issuer);
}

/** From the anchor down, so that no work is done with a stranger's key. */
function isSigned(chain: Chain): boolean {
  return chain.toReversed().every((issuer, at, down) => {
    const child = down[at + 1];
    return child === undefined || hasSigned(issuer, child);
  });
}

function hasSigned(issuer: X509Certificate, child: X509Certificate): boolean {
  const signers = signersOf(child);
  try {
    if (!signers.has(issuer) && child.verify(issuer.publicKey)) {
      signers.add(issuer);
    }
  } catch {
    return false; // a key of a kind that Node cannot load
  }
  return signers.has(issuer);
}

function flawOfChain(chain: Chain, trust: Trust): HandshakeProblem | undefined {
  for (const [below, issuer] of chain.slice(1).entries()) {
    const isAnchor = below === chain.length - 2;
    const flaw = guarded(() => flawOf(issuer, trust.use) ?? flawOfIssuer(issuer, fieldsOf(chain[below] ?? issuer), below, isAnchor));
    if (flaw !== undefined) {
      return otherProblem(`has an authority above it, ${JSON.stringify(issuer.subject?.replaceAll("\n", ", ") ?? "")}, that ${flaw.text}`);
    }
  }
  return isRevoked(chain, trust) ? certificateFlaw("CERT_REVOKED") : undefined;
}

/** The rules for every certificate of a chain. */
function flawOf(certificate: X509Certificate, use: Trust["use"]): HandshakeProblem | undefined {
  const uses = usesOf(certificate);
  if ("text" in uses) {
    return uses;
  }
  return uses.includes(USES[use]) || uses.includes(ANY_USE) ? flawOfDates(certificate) : certificateFlaw("INVALID_PURPOSE");
}

/** The extended key usages of a certificate, or why its key or its extensions rule out every use. */
function readUses(certificate: X509Certificate): readonly string[] | HandshakeProblem {
  const fields = fieldsOf(certificate);
  const { asymmetricKeyType, asymmetricKeyDetails } = certificate.publicKey;
  const keyKind = asymmetricKeyDetails?.namedCurve ?? asymmetricKeyType ?? "unknown";
  if (!KEY_KINDS.includes(keyKind)) {
    return otherProblem(`has a key of the kind ${keyKind}: use RSA, Ed25519, P-256, P-384 or P-521`);
  }
  const known: string[] = Object.values(EXTENSION);
  const hasKnownName = itemsOf(fields, EXTENSION.altNames).some(({ tag }) => KNOWN_NAMES.includes(tag));
  for (const [id, { isCritical, der }] of fields.extensions) {
    if (isCritical && (id === EXTENSION.altNames ? !hasKnownName : !known.includes(id))) {
      return otherProblem("has a critical extension that is not understood");
    }
    if (id === EXTENSION.keyUsage && valuesIn(der)[0]?.tag !== BIT_STRING) {
      return MALFORMED;
    }
  }
  pathLengthOf(fields); // throws if the basic constraints are malformed
  const uses = itemsOf(fields, EXTENSION.extendedKeyUsage);
  if (uses.some(({ tag }) => tag !== OBJECT_ID)) {
    return MALFORMED;
  }
  return fields.extensions.has(EXTENSION.extendedKeyUsage) ? uses.map(({ content }) => content.toString("hex")) : [ANY_USE];
}

const usesOf = onceEach(readUses);

function flawOfDates({ validFrom, validTo }: X509Certificate): HandshakeProblem | undefined {
  if (Date.now() >= Date.parse(validFrom)) {
    return Date.now() <= Date.parse(validTo) ? undefined : certificateFlaw("CERT_HAS_EXPIRED");
  }
  return certificateFlaw("CERT_NOT_YET_VALID");
}

/** The rules for one that has signed `child`, and has `below` authorities under it. */
function flawOfIssuer(issuer: X509Certificate, child: Fields, below: number, isAnchor: boolean): HandshakeProblem | undefined {
  const fields = fieldsOf(issuer);
  const isOldRoot = isAnchor && fields.isVersion1 && fields.subject.equals(fields.issuer);
  if (!issuer.ca && !isOldRoot) {
    return otherProblem("may not sign certificates: it needs CA:TRUE, and keyCertSign among its key usages if it has any");
  }
  if (below > pathLengthOf(fields)) {
    return otherProblem("has more authorities below it than its path length allows");
  }
  if (!STRONG_SIGNATURE.test(child.algorithm)) {
    return otherProblem("signed with a weak or unusual hash, such as SHA-1: sign again with SHA-256");
  }
  return child.issuer.equals(fields.subject)
    ? undefined
    : otherProblem("has its name encoded in another way in the certificate that it signed");
}

/** OpenSSL's refusal, if the chain has something that only OpenSSL checks. */
function objectionOf(socket: TLSSocket, chain: Chain): HandshakeProblem | undefined {
  const what = socket.authorized ? undefined : chain.map(leftToOpenSsl).find((one) => one !== undefined);
  return what === undefined
    ? undefined
    : otherProblem(`has ${what} in its chain, so OpenSSL must accept it, which says: ${reasonOf(socket)}`);
}

function leftToOpenSsl(certificate: X509Certificate): string | undefined {
  const { extensions, algorithm } = fieldsOf(certificate);
  if ([EXTENSION.nameConstraints, EXTENSION.policyConstraints, EXTENSION.policyMappings].some((id) => extensions.has(id))) {
    return "name or policy constraints";
  }
  if ((certificate.publicKey.asymmetricKeyDetails?.modulusLength ?? RSA_BITS_SAFE) < RSA_BITS_SAFE) {
    return `an RSA key of less than ${RSA_BITS_SAFE} bits`;
  }
  return algorithm === RSA_PSS ? "an RSA-PSS signature" : undefined;
}

/** OpenSSL's words, for people only. Node's code for most of them is UNSPECIFIED. */
function reasonOf(socket: TLSSocket): string {
  return Reflect.get(socket, "ssl")?.verifyError?.()?.message ?? String(socket.authorizationError);
}

function isRevoked(chain: Chain, { revoked }: Trust): boolean {
  return revoked !== undefined && chain.some((one) => revoked.has(idOf(one)));
}

function guarded<T>(judge: () => T): T | HandshakeProblem {
  try {
    return judge();
  } catch {
    return MALFORMED;
  }
}

/** Node's crypto is loaded on demand, for the start of the npm client. */
function parse(certificate: string | Buffer): X509Certificate {
  return new (process.getBuiltinModule("node:crypto").X509Certificate)(certificate);
}
