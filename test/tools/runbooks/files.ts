/** The secret and the certificates of a cluster, as two copies: that of the servers and the operator, and that of the commands' machine. */
import { equal } from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { temporaryFolder } from "../../../src/base/testing/temporary-folder.ts";
import type { TlsOptions } from "../../../src/client/index.ts";
import { synod } from "../../support/processes.ts";
import type { Settings } from "../../support/server-process.ts";

export const CAS = ["ca.crt", "client-ca.crt"];
export const OF_SERVER = ["server-localhost.crt", "server-localhost.key"] as const;
export const OF_USER = ["user-root.crt", "user-root.key"] as const;

export class Files {
  readonly folder = temporaryFolder();

  /** Two new CAs with their certificates, and a new secret. */
  static async make(): Promise<Files> {
    const files = new Files();
    await files.certs();
    files.write("secret", `${randomBytes(32).toString("hex")}\n`);
    return files;
  }

  /** Runs `synod certs` on this folder. */
  async certs(...flags: readonly string[]): Promise<void> {
    const { status, stderr } = await synod(["certs", `--dir=${this.folder}`, ...flags]);
    equal(status, 0, stderr);
  }

  pathOf(name: string): string {
    return join(this.folder, name);
  }

  read(name: string): string {
    return readFileSync(this.pathOf(name), "utf8");
  }

  write(name: string, text: string): void {
    writeFileSync(this.pathOf("draft"), text, { mode: 0o600 });
    renameSync(this.pathOf("draft"), this.pathOf(name));
  }

  /** Gives each of these files the content that it has in all `sources` together. */
  take(names: readonly string[], ...sources: readonly Files[]): this {
    for (const name of names) {
      this.write(name, sources.map((source) => source.read(name)).join(""));
    }
    return this;
  }

  get serverSettings(): Settings {
    const [cert, key] = [this.pathOf(OF_SERVER[0]), this.pathOf(OF_SERVER[1])];
    return { cert, key, client_ca: this.pathOf("client-ca.crt"), secret_file: this.pathOf("secret") };
  }

  /** Root's certificate, for the library. */
  readonly tls = (): TlsOptions => ({ ca: this.read("ca.crt"), cert: this.read(OF_USER[0]), key: this.read(OF_USER[1]) });

  /** Root's certificate, for a command. `prefix` comes before the name of each flag. */
  flags(prefix = ""): readonly string[] {
    const names = { cacert: "ca.crt", cert: OF_USER[0], key: OF_USER[1] };
    return Object.entries(names).map(([flag, name]) => `--${prefix}${flag}=${this.pathOf(name)}`);
  }
}
