/**
 * The folder of `synod certs`: STEM.crt and STEM.key for each authority, server and user. Files are gathered first and written by `save`, so
 * a refusal changes nothing. It must never overwrite a key or a password.
 */

import { createPrivateKey, generateKeyPairSync, type KeyObject, X509Certificate } from "node:crypto";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { zeroBytesNote } from "../../base/encoding.ts";
import { PEM_CERTIFICATE } from "../../grpc/tls/chain.ts";
import { type Authority, canSign, namesIn, type Subject, sign } from "../../main/tls/x509.ts";
import { badInput, CliError, EXIT, reasonOf, refusal } from "../../terminal/errors.ts";
import { readKeyText } from "../../terminal/input/file.ts";
import { writeWholeSync } from "../../terminal/output/whole-file.ts";
import { makeDirectories } from "../up/directories.ts";

/** A certificate that was issued. */
export type Issued = { readonly stem: string; readonly subject: Subject; readonly isRenewed: boolean; readonly notAfter: Date };

export const DAY_MS = 24 * 3_600_000;
/** An authority lasts at least this long. */
const AUTHORITY_DAYS = 3650;

export class Folder {
  readonly issued: Issued[] = [];
  private readonly directory: string;
  private readonly notAfter: Date;
  private readonly secrets = new Map<string, string>();
  private readonly certificates = new Map<Issued, string>();

  /** New certificates of servers and users last until `notAfter`, or as long as their authority. */
  constructor(directory: string, notAfter: Date) {
    this.directory = directory;
    this.notAfter = notAfter;
  }

  pathOf(name: string): string {
    return join(this.directory, name);
  }

  /** The text of a file; undefined if there is none. */
  read(name: string): string | undefined {
    try {
      return readKeyText(this.pathOf(name), "certificates");
    } catch (cause) {
      if (reasonOf(cause) === "ENOENT") {
        return undefined;
      }
      throw this.failure(`${this.pathOf(name)} cannot be read`, cause);
    }
  }

  /** Adds a file that only its owner may read, unless it exists. */
  addSecret(name: string, text: string): void {
    if (this.read(name) === undefined) {
      this.secrets.set(name, text);
    }
  }

  /** The authority at `stem`. If there is none, it is made, with the common name `name`. */
  async authority(stem: string, name: string): Promise<Authority> {
    const cert = this.read(`${stem}.crt`);
    const [certPath, keyPath] = [this.pathOf(`${stem}.crt`), this.pathOf(`${stem}.key`)];
    const anew = "--dir with a new folder, for a new CA";
    if (cert !== undefined && this.read(`${stem}.key`) === undefined) {
      throw badInput(`${keyPath} is missing, so the CA in ${certPath} cannot sign`, `putting the key back, or ${anew}`);
    }
    const key = this.keyOf(stem);
    if (!canSign(key)) {
      throw badInput(`${keyPath} is neither an RSA key nor one for P-256, P-384 or P-521`, anew);
    }
    if (cert === undefined) {
      const notAfter = new Date(Math.max(this.notAfter.getTime(), Date.now() + AUTHORITY_DAYS * DAY_MS));
      return { key, cert: await this.add({ stem, subject: { kind: "authority", name }, isRenewed: false, notAfter }, key) };
    }
    // While a CA is replaced, the file has both. Of one that was renewed with its key, the later counts.
    const all = this.parse(`${stem}.crt`, "certificate", () =>
      (cert.match(PEM_CERTIFICATE) ?? [cert]).map((one) => new X509Certificate(one)),
    );
    const [parsed] = all.filter((one) => one.ca && one.checkPrivateKey(key)).sort((a, b) => Date.parse(b.validTo) - Date.parse(a.validTo));
    if (parsed === undefined) {
      throw badInput(`${certPath} is not the CA certificate of ${keyPath}`, `putting the right files back, or ${anew}`);
    }
    if (Date.parse(parsed.validTo) < Date.now()) {
      throw badInput(`the CA in ${certPath} expired on ${parsed.validTo}`, anew);
    }
    return { key, cert: parsed.toString() };
  }

  /** Issues the certificate at `stem`. An earlier one is renewed: its key and its hosts stay. */
  async issue(stem: string, wanted: Subject, authority: Authority): Promise<void> {
    const cert = this.read(`${stem}.crt`);
    const earlier = cert === undefined ? undefined : this.parse(`${stem}.crt`, "certificate", () => namesIn(cert));
    if (wanted.kind === "user" && earlier !== undefined && earlier.name !== wanted.name) {
      // Some file systems take Alice and alice for one name.
      throw badInput(`${this.pathOf(`${stem}.crt`)} is the certificate of another user`, `moving it and ${stem}.key elsewhere`);
    }
    const subject = wanted.kind === "server" ? { ...wanted, hosts: [...new Set([...wanted.hosts, ...(earlier?.hosts ?? [])])] } : wanted;
    const notAfter = new Date(Math.min(this.notAfter.getTime(), Date.parse(new X509Certificate(authority.cert).validTo)));
    await this.add({ stem, subject, isRenewed: earlier !== undefined, notAfter }, this.keyOf(stem), authority);
  }

  /** Keys come first, and a failure takes the new certificates back. So the same command completes the rest. */
  save(): void {
    const made: string[] = [];
    try {
      makeDirectories(this.directory);
      for (const [name, text] of this.secrets) {
        this.create(name, text, 0o600);
      }
      for (const [{ stem, isRenewed }, text] of this.certificates) {
        if (isRenewed) {
          writeWholeSync(this.pathOf(`${stem}.crt`), text, { mode: 0o666 });
        } else {
          made.push(this.create(`${stem}.crt`, text, 0o666));
        }
      }
    } catch (cause) {
      if (cause instanceof CliError) {
        throw cause;
      }
      for (const path of made) {
        rmSync(path, { force: true });
      }
      throw this.failure(`${this.directory} cannot be written`, cause);
    }
  }

  private create(name: string, text: string, mode: number): string {
    const path = this.pathOf(name);
    if (!writeWholeSync(path, text, { mode, existing: "keep" })) {
      throw refusal(`another process has made ${path} meanwhile`, "the same command, once that one has ended");
    }
    return path;
  }

  private async add(issued: Issued, key: KeyObject, authority?: Authority): Promise<string> {
    const cert = await sign(issued.subject, key, issued.notAfter, authority);
    this.certificates.set(issued, cert);
    this.issued.push(issued);
    return cert;
  }

  private keyOf(stem: string): KeyObject {
    const text = this.read(`${stem}.key`);
    if (text !== undefined) {
      return this.parse(`${stem}.key`, "private key without a passphrase", () => createPrivateKey(text));
    }
    const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
    this.secrets.set(`${stem}.key`, privateKey.export({ type: "pkcs8", format: "pem" }).toString());
    return privateKey;
  }

  private parse<T>(name: string, what: string, parse: () => T): T {
    try {
      return parse();
    } catch (cause) {
      const problem = `${this.pathOf(name)} holds no ${what} in PEM form${zeroBytesNote(this.read(name) ?? "")}`;
      throw badInput(problem, "putting the right file there, or moving it away").with({
        cause,
      });
    }
  }

  private failure(what: string, cause: unknown): CliError {
    return new CliError(`${what} (${reasonOf(cause)})`, {
      exitCode: EXIT.io,
      hint: "--dir with a folder that has room, and that this user may write",
      cause,
    });
  }
}
