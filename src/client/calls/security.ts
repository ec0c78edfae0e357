/** Turns a client's options into the proofs that it shows and demands. Node's TLS is loaded only when it is used. */
import { decodeFile, zeroBytesNote } from "../../base/encoding.ts";
import { pemProblem } from "../../base/pem.ts";
import type { Security } from "../../grpc/tls/client.ts";
import { parseSecrets } from "../../grpc/tls/secret.ts";
import type { ConnectOptions, TlsOptions } from "../api.ts";
import { invalid, messageOf } from "../checks.ts";
import { StoreError } from "../error.ts";
import { checkFields, TLS } from "../fields.ts";
import { UNUSABLE_TLS } from "./call-error.ts";

/** Undefined means plain text. A function is asked for each new connection; `last` is its newest answer, if it keeps that. */
export type SecuritySource = Security | undefined | ((() => Promise<Security>) & { readonly last?: Security });

/** The files behind the options `tls` and `secret`. Each reader counts only beside its option, and gives that anew for a connection. */
export type ProofFiles = {
  readonly readTls?: (() => TlsOptions) | undefined;
  readonly readSecret?: (() => string) | undefined;
  /** Told once if files are missing or do not fit each other. Their last good content serves meanwhile, as at a server. */
  readonly warn?: ((text: string) => void) | undefined;
};

/** Throws a `StoreError` if the secret or a certificate cannot be used. A secret wins over certificates. */
export function securityOf(tls: ConnectOptions["tls"], secret: string | undefined, files: ProofFiles): SecuritySource {
  const { readTls, readSecret, warn } = files;
  if (secret !== undefined) {
    return readSecret === undefined ? bySecret(secret) : rereading(secret, readSecret, bySecret, warn);
  }
  if (tls === undefined) {
    return undefined;
  }
  if (typeof tls !== "function") {
    return readTls === undefined ? byCertificate(tls) : rereading(tls, readTls, byCertificate, warn);
  }
  return async () => {
    try {
      return byCertificate(await tls());
    } catch (error) {
      // Files that are being renewed may be fine a moment later, so watches and leases keep trying.
      throw new StoreError(`the tls function failed: ${messageOf(error)}`, { code: "connection" }, error);
    }
  };
}

/** Unchanged files give the same object again: by that, a handshake in TLS 1.3 remembers which of several secrets it has tried. */
function rereading<T>(first: T, read: () => T, convert: (content: T) => Security, warn: ProofFiles["warn"]): SecuritySource {
  let problem: string | undefined;
  let known = JSON.stringify(first);
  const source = async (): Promise<Security> => {
    try {
      const content = read();
      if (JSON.stringify(content) !== known) {
        source.last = convert(content);
        known = JSON.stringify(content);
      }
      problem = undefined;
    } catch (error) {
      if (problem !== messageOf(error)) {
        problem = messageOf(error);
        warn?.(`This command goes on with the files that it read before: ${problem}`);
      }
    }
    return source.last;
  };
  source.last = convert(first);
  return source;
}

function bySecret(text: string): Security {
  const secrets = parseSecrets(text);
  if (typeof secrets === "string") {
    throw new StoreError(`secret is not the text of a secret file: ${secrets}`, { code: "invalid-argument" });
  }
  return { kind: "secret", secrets };
}

function byCertificate(options: TlsOptions): Security {
  checkFields(TLS, options);
  if (typeof options.insecureSkipVerify === "string" && /^(0|f|false|no|off)$/i.test(options.insecureSkipVerify)) {
    throw invalid("tls.insecureSkipVerify", options.insecureSkipVerify, "true or false, not text");
  }
  const [ca, cert, key] = [options.ca, options.cert, options.key].map(pemOf);
  if ((cert === undefined) !== (key === undefined)) {
    throw unusable(`tls.${cert === undefined ? "key" : "cert"} is given alone; expected a certificate with its key`);
  }
  if (ca !== undefined && pemProblem(ca, "certificate") !== undefined) {
    throw unusable(`tls.ca holds no certificate in PEM form${zeroBytesNote(ca)}`);
  }
  try {
    process.getBuiltinModule("node:tls").createSecureContext({ ca, cert, key });
  } catch (error) {
    throw unusable(whyUnusable(cert ?? "", key ?? "", messageOf(error)));
  }
  const own = cert === undefined || key === undefined ? undefined : { cert, key };
  return { kind: "certificate", ca, own, serverName: options.serverName, trustsAnyone: options.insecureSkipVerify };
}

/** Takes the encodings and line ends that the commands take. OpenSSL skips a certificate whose lines end in CR. */
function pemOf(given: string | Uint8Array | undefined): string | undefined {
  const bytes = typeof given === "string" ? Buffer.from(given) : given;
  return bytes instanceof Uint8Array ? decodeFile(bytes, { isLenient: true }) : bytes;
}

/** `reason` is OpenSSL's. */
function whyUnusable(cert: string, key: string, reason: string): string {
  const [ofCert, ofKey] = [pemProblem(cert, "certificate"), pemProblem(key, "private key")];
  if (ofCert !== undefined) {
    return pemProblem(key, "certificate") === undefined ? "tls.cert and tls.key are swapped" : `tls.cert cannot be used: ${ofCert}`;
  }
  if (ofKey !== undefined) {
    return `tls.key cannot be used: ${ofKey}`;
  }
  return `tls.cert and tls.key cannot be used: ${reason.replace(/^error:.*:/, "")}`;
}

function unusable(message: string): StoreError {
  return new StoreError(message, { code: "invalid-argument" }, { code: UNUSABLE_TLS });
}
