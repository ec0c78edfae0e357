/**
 * Reads a port's certificate, its private key, and the authorities of its callers, at the start and after each change. An unusable file is
 * refused here with the name of its setting, because a failed handshake would explain nothing.
 */

import { createPrivateKey, type KeyObject, X509Certificate } from "node:crypto";
import { createSecureContext } from "node:tls";
import { decodeFile } from "../../base/encoding.ts";
import { messageOf } from "../../base/errors.ts";
import { InputTooLarge } from "../../base/limited-input.ts";
import { pemProblem } from "../../base/pem.ts";
import type { CertificateFiles } from "../../core/server/terms/config.ts";
import { StorageFailure } from "../../core/storage/storage-failure.ts";
import { PEM_CERTIFICATE } from "../../grpc/tls/chain.ts";
import type { KeyPair } from "../../grpc/tls/client.ts";
import { type Revoked, revokedInDer, revokedInPem } from "../../grpc/tls/revocation.ts";
import { readInput, readKeyText } from "../../terminal/input/file.ts";
import { ETCD_FILE_FLAGS } from "../settings/tls-settings.ts";

export type Certificates = {
  readonly own: KeyPair;
  /** The SHA-256 fingerprint of `own`. */
  readonly fingerprint: string;
  /** Those of `own`, then of the authority that lasts longest, and of `dialling`. */
  readonly dates: readonly [Dates, ...Dates[]];
  readonly ca: string | undefined;
  /** The SHA-256 fingerprints of the certificates in `ca`. */
  readonly authorities: readonly string[];
  readonly revoked: Revoked | undefined;
  /** The pair for calls to other servers, if it is not `own`. */
  readonly dialling: Certificates | undefined;
};

/** When the certificate in a setting's file is valid, as it states that. */
export type Dates = { readonly setting: string; readonly validFrom: string; readonly validTo: string };

/** The settings that name the files, for errors. */
type Names = Readonly<Record<"cert" | "key" | "ca" | "crl", string>>;
export const CLIENT_SETTINGS: Names = { cert: "cert", key: "key", ca: "client_ca", crl: "client_crl" };
export const PEER_SETTINGS: Names = { cert: "peer_cert", key: "peer_key", ca: "peer_ca", crl: "peer_crl" };
const DIALLING_SETTINGS: Names = { ...PEER_SETTINGS, cert: "peer_client_cert", key: "peer_client_key" };

const DAY_MS = 24 * 3_600_000;
/** A server warns this many days before a certificate expires. */
const WARNING_DAYS = 30;

/** How a list in DER form begins: a sequence of more than 127 bytes. No text does. */
const DER_START = /^30(81|82|83|84)/;

/** Reads and checks the files that `names` stand for. Dates matter only if a valid certificate is `inUse`. Throws StorageFailure. */
export function readCertificates(files: CertificateFiles, names: Names, inUse?: Certificates): Certificates {
  const read = (file: keyof Names, path: string): PemFile => new PemFile(names[file], path);
  const [cert, key] = [read("cert", files.cert), read("key", files.key)];
  const ca = files.ca === null ? undefined : read("ca", files.ca);
  const certificate = cert.certificates()[0] as X509Certificate;
  const dates = datesOf(names.cert, certificate);
  const lapse = lapseOf(dates, Date.now());
  if (lapse !== null && inUse !== undefined && lapseOf(inUse.dates[0], Date.now()) === null) {
    throw cert.unusable(`the certificate ${lapse}`, "Put a valid one there, or check the clock of this machine.");
  }
  const privateKey = key.privateKey();
  if (!certificate.checkPrivateKey(privateKey)) {
    throw key.unusable(`it is not the key of the certificate ${cert.path}`, `Set ${names.cert} and ${names.key} to a pair.`);
  }
  const anchors = ca?.certificates().toSorted((a, b) => Date.parse(a.validTo) - Date.parse(b.validTo)) ?? [];
  const authorities = anchors.map(({ fingerprint256 }) => fingerprint256);
  const own = { cert: cert.text, key: key.text };
  // OpenSSL has further checks, such as the length of the key.
  cert.attempt(() => createSecureContext({ ...own, ca: ca?.text }), "Make a new certificate.");
  const revoked = files.crl === undefined ? undefined : new TlsFile(names.crl, files.crl).revoked();
  const dialling = files.dialling && readCertificates({ ...files.dialling, ca: null }, DIALLING_SETTINGS, inUse?.dialling);
  const others = [...anchors.slice(-1).map((one) => datesOf(names.ca, one)), ...(dialling?.dates ?? [])];
  return { own, fingerprint: certificate.fingerprint256, dates: [dates, ...others], ca: ca?.text, authorities, revoked, dialling };
}

/** The warning for a certificate that is not valid, or expires soon; otherwise null. `now` is in milliseconds. */
export function expiryText(dates: Dates, now: number): string | null {
  const lapse = lapseOf(dates, now);
  const days = Math.floor((Date.parse(dates.validTo) - now) / DAY_MS);
  const what = lapse === null ? `expires on ${dates.validTo}, in ${days} days` : `${lapse}, so connections that rely on it fail`;
  return lapse === null && days >= WARNING_DAYS
    ? null
    : `The certificate in ${dates.setting} ${what}. Put a new one there: the server takes it without a restart.`;
}

function lapseOf({ validFrom, validTo }: Dates, now: number): string | null {
  if (now < Date.parse(validFrom)) {
    return `is valid only from ${validFrom} on, by this machine's clock`;
  }
  return now > Date.parse(validTo) ? `expired on ${validTo}` : null;
}

function datesOf(setting: string, { validFrom, validTo }: X509Certificate): Dates {
  return { setting, validFrom, validTo };
}

/** One file, with errors that name the file and its setting. */
class TlsFile {
  readonly path: string;
  private readonly setting: string;

  constructor(setting: string, path: string) {
    this.setting = setting;
    this.path = path;
  }

  /** A revocation list may be in DER form too. It may be large, so it is read once, and becomes text only if it is text. */
  revoked(): Revoked {
    const bytes = this.read(() => readInput(this.path, "revocations"));
    return this.attempt(
      () => (DER_START.test(bytes.toString("hex", 0, 2)) ? revokedInDer(bytes) : revokedInPem(decodeFile(bytes, { isLenient: true }))),
      "Give revocation lists in PEM or DER form.",
    );
  }

  protected read<T>(work: () => T): T {
    try {
      return work();
    } catch (error) {
      const other = error instanceof InputTooLarge ? "Name a smaller" : "Give this user the right to read it, or name another";
      throw this.unusable(messageOf(error), `${other} file with ${this.setting}.`);
    }
  }

  attempt<T>(work: () => T, remedy: string): T {
    try {
      return work();
    } catch (error) {
      const reason = messageOf(error);
      throw this.unusable(reason.replace(/^error:[0-9A-F]+:(DECODER|PEM|asn1).*/, "it is damaged or cut short"), remedy);
    }
  }

  unusable(reason: string, remedy: string): StorageFailure {
    const name = `${this.setting} (etcd's ${ETCD_FILE_FLAGS[this.setting]})`;
    return new StorageFailure("foreign", `this file cannot be used as ${name}: ${reason}`, { path: this.path, remedy });
  }
}

class PemFile extends TlsFile {
  readonly text = this.read(() => readKeyText(this.path, "serverCertificates"));

  /** Throws unless the file has at least one. */
  certificates(): readonly X509Certificate[] {
    const remedy = "Give certificates in PEM form.";
    const texts = this.text.match(PEM_CERTIFICATE);
    if (texts === null) {
      throw this.unusable(pemProblem(this.text, "certificate") ?? "it holds no certificate", remedy);
    }
    return this.attempt(() => texts.map((text) => new X509Certificate(text)), remedy);
  }

  privateKey(): KeyObject {
    const remedy = "Give a private key in PEM form, without a passphrase.";
    const problem = pemProblem(this.text, "private key");
    if (problem !== undefined) {
      throw this.unusable(problem, remedy);
    }
    return this.attempt(() => createPrivateKey(this.text), remedy);
  }
}
