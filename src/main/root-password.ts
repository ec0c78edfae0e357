/**
 * Warns if the root password that a server was given does not let root in: it counts only when a cluster is founded, and only one
 * founder's does. It must never say anything about the password to a caller who is not root.
 */
import { isBcryptHash, type Passwords } from "../api/rpc/auth/passwords.ts";
import { MICROS_A_MILLI } from "../base/time.ts";
import { utf8Decode } from "../base/utf8.ts";
import type { Auth } from "../core/kv/auth/auth-table.ts";
import { ROOT } from "../core/kv/auth/model.ts";
import type { Server } from "../core/server/server.ts";
import type { Logger } from "../core/server/terms/logger.ts";

/** The time for one read, and the pause before the next one. */
const READ_MS = 5000;
const AGAIN_MS = 250;

const WARNINGS = {
  "users-off":
    "Authentication is disabled: a root password counts only for a new cluster. Unless open_to_all and open_despite_password are true, this server serves only holders of the secret. Run `synod user add root` and `synod auth enable` with --secret-file, or remove the setting.",
  "root-password-unused":
    "The root password of this server's settings is not root's: the cluster was bootstrapped with another, or it was changed since. Correct or remove the setting; `synod user passwd root` sets a new one.",
  "root-password-spaces":
    "The root password of this server's settings has white space at an end, which a login must have too. `synod user passwd root` sets a new one.",
} as const;

type Host = Pick<Server, "read" | "nowMicros" | "coordinator" | "store" | "life" | "knowledge">;

export class RootPasswordCheck {
  /** Null if none was given, and once it is checked. */
  private password: string | null;
  private readonly passwords: Passwords;
  private readonly log: Logger;
  /** `holds`: whether nobody has turned users on or off, or set root's password, since. */
  private found: { readonly code: keyof typeof WARNINGS; readonly holds: () => boolean } | undefined;

  constructor(password: string | null, passwords: Passwords, log: Logger) {
    this.password = password;
    this.passwords = passwords;
    this.log = log;
  }

  /** Checks once a read has shown that `server` has the cluster's users. */
  start(server: Host): void {
    if (this.password === null || server.life.phase !== "running") {
      return;
    }
    const again = (): void => {
      const isWaiting = (): boolean => server.coordinator === null && server.life.phase === "running";
      setTimeout(() => (isWaiting() ? again() : this.start(server)), AGAIN_MS).unref();
    };
    const answer = (): undefined => void (server.knowledge.has("own-log") ? this.check(server) : again());
    server.read({ deadline: server.nowMicros() + READ_MS * MICROS_A_MILLI, answer, fail: again });
  }

  /** For the status. While users are off, everybody may know that. */
  warnings(isRoot: boolean): readonly string[] {
    const { found } = this;
    return found?.holds() === true && (isRoot || found.code === "users-off") ? [WARNINGS[found.code]] : [];
  }

  private async check(server: Host): Promise<void> {
    const password = this.password ?? "";
    this.password = null;
    const hash = rootHashOf(server.store.auth);
    const code = hash === null ? "users-off" : await this.flawOf(password, hash);
    if (code !== undefined) {
      this.found = { code, holds: () => rootHashOf(server.store.auth) === hash };
      this.log.log("warn", code, WARNINGS[code]);
    }
  }

  private async flawOf(password: string, hash: string): Promise<keyof typeof WARNINGS | undefined> {
    const attempt = { name: ROOT, password, hash: isBcryptHash(hash) ? hash : undefined };
    // It rejects if the server stops meanwhile. Then nothing is known.
    const isRight = await this.passwords.check(attempt, { origin: "", isGone: () => false }).catch(() => undefined);
    if (isRight === false) {
      return "root-password-unused";
    }
    return isRight === true && password !== password.trim() ? "root-password-spaces" : undefined;
  }
}

/** Null while users are off. */
function rootHashOf(auth: Auth): string | null {
  const root = auth.users.get(ROOT);
  return auth.isEnabled ? ((root && utf8Decode(root.passwordHash)) ?? "") : null;
}
