/**
 * Ends simple tokens that nobody uses. At each tick a server reports the tokens that it has seen, by a command that stamps them with its
 * slot. The coordinator remembers which slot it had applied a time to live ago, and ends the tokens with older stamps. A new coordinator
 * starts to count anew, so a token may live longer than its time, and an outage ends none.
 */

import { MICROS_A_MILLI } from "../../../base/time.ts";
import { digestsByCommand, SERVER } from "../../../core/kv/auth/model.ts";
import type { Server } from "../../../core/server/server.ts";
import { LIMITS } from "../../../core/server/terms/config.ts";

const TICKS_A_TTL = 10;
const TICK_MS_MIN = 250;
const TICK_MS_MAX = 3_600_000;
/** A use is reported at the next tick, and the report gets another tick to be decided. */
const TICKS_TO_REPORT = 2;

export type TokenClockOptions = {
  readonly server: Pick<Server, "store" | "submit" | "nowMicros" | "coordinator" | "address">;
  readonly ttlMs: number;
};

export class TokenClock {
  readonly tickMs: number;
  private readonly options: TokenClockOptions;
  private readonly used = new Set<string>();
  private readonly held = new Set<{ readonly digest: string }>();
  /** The applied slot at each tick since this server coordinates, for one time to live. */
  private marks: number[] = [];
  private commandsOut = 0;

  constructor(options: TokenClockOptions) {
    this.options = options;
    this.tickMs = Math.min(Math.max(options.ttlMs / TICKS_A_TTL, TICK_MS_MIN), TICK_MS_MAX);
  }

  use(digest: string): void {
    this.used.add(digest);
  }

  /** The token counts as used until the result is called. */
  hold(digest: string): () => void {
    const hold = { digest };
    this.held.add(hold);
    return () => void (this.held.delete(hold) && this.use(digest));
  }

  /** To be called every `tickMs`. Time does not count while this server's own commands wait: those of others may be waiting too. */
  tick(): void {
    const { server, ttlMs } = this.options;
    if (server.coordinator !== server.address) {
      this.marks = [];
    }
    if (this.commandsOut > 0) {
      return;
    }
    const { auth, appliedSlot } = server.store;
    for (const { digest } of this.held) {
      this.use(digest);
    }
    this.marks.push(appliedSlot);
    const horizon = this.marks.length > Math.ceil(ttlMs / this.tickMs) + TICKS_TO_REPORT ? (this.marks.shift() ?? 0) : 0;
    const unused: string[] = [];
    for (const { digest, slot } of auth.tokens.values()) {
      if (slot > horizon) {
        break;
      }
      if (!this.used.has(digest)) {
        unused.push(digest);
      }
    }
    const used = [...this.used].filter((digest) => auth.tokens.has(digest));
    this.used.clear();
    this.submit("renewTokens", used);
    this.submit("endTokens", unused);
  }

  private submit(kind: "renewTokens" | "endTokens", all: readonly string[]): void {
    const { server } = this.options;
    for (const digests of digestsByCommand(all)) {
      const done = (): void => void this.commandsOut--;
      const fail = (): void => {
        done();
        for (const digest of kind === "renewTokens" ? digests : []) {
          this.use(digest);
        }
      };
      const waiter = {
        deadline: server.nowMicros() + LIMITS.requestTimeoutMs.max * MICROS_A_MILLI,
        policy: "fail-fast" as const,
        done,
        fail,
      };
      this.commandsOut++;
      server.submit({ kind: "auth", change: { kind, digests } }, waiter, undefined, SERVER);
    }
  }
}
