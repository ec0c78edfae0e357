/**
 * The calls that run under a token of `synod console`. A watch or a lock may last for days, so a call's connection is closed when its token
 * expires or is logged out, or its secret is removed, as are the connections of those who showed that secret itself.
 */
import type { EventEmitter } from "node:events";
import type { HttpConnection } from "./http-connection.ts";
import { endOf } from "./token.ts";

/** Timers do not follow a clock that is set, or a machine that sleeps. */
const CHECK_MS_MAX = 1000;

export class TokenCalls {
  private readonly isValid: (token: string) => boolean;
  private readonly checks = new Set<() => void>();

  constructor(isValid: (token: string) => boolean) {
    this.isValid = isValid;
  }

  /** Follows a call until `call` emits `close`. */
  add(token: string, connection: Pick<HttpConnection, "shutDown">, call: EventEmitter): void {
    let timer: NodeJS.Timeout | undefined;
    const forget = (): void => {
      clearTimeout(timer);
      this.checks.delete(check);
    };
    const check = (): void => {
      clearTimeout(timer);
      if (this.isValid(token)) {
        timer = setTimeout(check, Math.min(endOf(token) - Date.now(), CHECK_MS_MAX)).unref();
      } else {
        forget();
        connection.shutDown();
      }
    };
    this.checks.add(check);
    call.once("close", forget);
    check();
  }

  /** To be called when the secrets have changed. */
  checkAll(): void {
    for (const check of this.checks) {
      check();
    }
  }
}
