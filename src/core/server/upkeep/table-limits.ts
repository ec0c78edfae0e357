/**
 * Keeps tokens and clients' sessions within the memory of the smallest server (PROTOCOL §5.2). The state machine's own limits are the same
 * for every size of server, so the coordinator ends the surplus by commands. A client that loses either simply gets a new one.
 */
import { MICROS_A_MILLI } from "../../../base/time.ts";
import type { Micros } from "../../../paxos/terms/ids.ts";
import { type Caller, digestsByCommand, NOBODY, SERVER } from "../../kv/auth/model.ts";
import type { KvStore } from "../../kv/kv-store.ts";
import type { Command } from "../../kv/operations/command.ts";
import type { Session } from "../../kv/sessions/session.ts";
import { isWaiting, type Write } from "../requests/write.ts";
import { tableBytesWithin } from "../terms/memory.ts";

/** A round walks a whole table, so it frees more than it must, and then pauses. */
const SHARE_KEPT = 7 / 8;
const PAUSE_MS = 100;
/** A session that was used within this time may be in a burst of writes, whose replies its client is about to acknowledge. */
const BUSY_MS = 1000;

export type TableLimitsOptions = {
  readonly memory: { readonly bytes: number };
  readonly propose: (command: Command, caller?: Caller) => Write;
  /** A slot that was applied at that time or before. */
  readonly slotAt: (time: Micros) => number;
};

export class TableLimits {
  private readonly options: TableLimitsOptions;
  /** The last command of the last round. The next round waits for it, so that commands do not pile up without a quorum. */
  private last: Write | undefined;
  private nextRound: Micros = 0;

  constructor(options: TableLimitsOptions) {
    this.options = options;
  }

  /** For the coordinator alone. */
  tick(now: Micros, store: KvStore): void {
    if (now < this.nextRound || (this.last !== undefined && isWaiting(this.last))) {
      return;
    }
    this.nextRound = now + PAUSE_MS * MICROS_A_MILLI;
    const bytesMax = tableBytesWithin(this.options.memory.bytes);
    if (store.auth.tokenBytes > bytesMax) {
      this.endTokens(store.auth.surplusTokens(bytesMax * SHARE_KEPT));
    }
    const { overheadBytes, replyBytes } = store.clientSessions;
    if (overheadBytes + replyBytes > bytesMax) {
      // The state machine bounds the bytes of replies well enough for a moment, but not their number.
      const idleLast = overheadBytes > bytesMax ? store.appliedSlot : this.options.slotAt(now - BUSY_MS * MICROS_A_MILLI);
      this.closeSessions(store, store.clientSessions.surplus(bytesMax * SHARE_KEPT, idleLast));
    }
  }

  private endTokens(all: readonly string[]): void {
    for (const digests of digestsByCommand(all)) {
      this.last = this.options.propose({ kind: "auth", change: { kind: "endTokens", digests } });
    }
  }

  /** Only its owner may close a session. That of a deleted user can only expire, and all older ones with it. */
  private closeSessions({ auth }: KvStore, sessions: readonly Session[]): void {
    for (const { id, owner, lastSlot } of sessions) {
      const closer = owner === NOBODY ? SERVER : owner;
      this.last =
        auth.isEnabled && auth.rolesOf(closer) === undefined
          ? this.options.propose({ kind: "expireSessions", usedBelowSlot: lastSlot + 1 })
          : this.options.propose({ kind: "closeSession", session: id }, closer);
    }
  }
}
