/**
 * The audit log: one line of JSON for each login, refusal and change of users or members. It must never make a call wait, and never hold
 * a value, a password or a token. Lines that cannot be written are counted, and the next line that can tells how many.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { utf8Decode } from "../../base/utf8.js";
import type { Caller } from "../../grpc/caller.js";
import type { Logger } from "../../server/logger.js";

/** Lines wait for a slow disk up to this many characters. Refusals, which anybody can cause, get only half of that. */
export const WAITING_CHARACTERS_MAX = 8 * 1024 * 1024;
/** A server that stops waits this long for the disk. */
const FLUSH_MS_MAX = 2000;
/** Callers choose names and keys, and must not fill the disk with a few calls. Longer ones are cut, and the line says so. */
export const FIELD_LENGTH_MAX = 1024;
/** JSON leaves these as they are, though they can steer a terminal, end a line, or reorder what a reader sees. */
const HIDDEN = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu;

/** Fields that are undefined are left out. Keys are written as text; one that is no UTF-8 as base64, under the name `key_base64`. */
export type AuditEntry = {
  readonly who?: { readonly name: string; readonly proof?: string } | undefined;
  readonly caller?: Pick<Caller, "address">;
  /** Such as `/etcdserverpb.KV/Put`. */
  readonly call: string;
  /** The user or member that the call is about. */
  readonly target?: string | undefined;
  readonly role?: string | undefined;
  readonly permission?: string | undefined;
  readonly key?: Uint8Array | undefined;
  readonly rangeEnd?: Uint8Array | undefined;
  readonly revision?: number | undefined;
  readonly slot?: number | undefined;
  /** `ok`, `applied` for a change that this server took from the log, or the text of the error. */
  readonly result: string;
};

export type AuditOptions = {
  /** Appends to the log; null if there is none. */
  readonly append: ((lines: string) => Promise<void>) | null;
  /** The name of this server. */
  readonly server: string;
  readonly wantsWrites: boolean;
  readonly log: Logger;
};

export class Audit {
  readonly isOn: boolean;
  /** Whether each write of keys is to be recorded. */
  readonly wantsWrites: boolean;
  /** The lines lost since the start. */
  lost = 0;
  private readonly options: AuditOptions;
  private lostTold = 0;
  private isFailing = false;
  private waiting = { text: "", lines: 0 };
  private writing: Promise<void> | null = null;

  constructor(options: AuditOptions) {
    this.options = options;
    this.isOn = options.append !== null;
    this.wantsWrites = this.isOn && options.wantsWrites;
  }

  /** Keys are copied before this returns. */
  record({ who, caller, call, rangeEnd, result, ...rest }: AuditEntry): void {
    if (!this.isOn) {
      return;
    }
    const isDone = result === "ok" || result === "applied";
    if (this.waiting.text.length >= (isDone ? WAITING_CHARACTERS_MAX : WAITING_CHARACTERS_MAX / 2)) {
      this.lose(1, "its disk is too slow");
      return;
    }
    this.waiting.text += this.lineOf({
      user: who?.name,
      proof: who?.proof,
      address: caller?.address,
      call,
      ...rest,
      range_end: rangeEnd,
      result,
    });
    this.waiting.lines++;
    this.writing ??= this.write();
  }

  /** Resolves when every line is written or lost, or after FLUSH_MS_MAX. */
  async flushed(): Promise<void> {
    if (this.writing !== null) {
      await Promise.race([this.writing, sleep(FLUSH_MS_MAX, undefined, { ref: false })]);
    }
  }

  private async write(): Promise<void> {
    do {
      const [{ text, lines }, lost] = [this.waiting, this.lost];
      this.waiting = { text: "", lines: 0 };
      try {
        await this.options.append?.(lost === this.lostTold ? text : this.lineOf({ lost: lost - this.lostTold }) + text);
        this.lostTold = lost;
        this.isFailing &&= this.lost > lost;
      } catch (error) {
        this.lose(lines, String(error));
      }
    } while (this.waiting.lines > 0);
    this.writing = null;
  }

  private lose(lines: number, reason: string): void {
    this.lost += lines;
    if (!this.isFailing) {
      this.isFailing = true;
      this.options.log.log("error", "audit-lost", `Lines of the audit log are lost: ${reason}.`);
    }
  }

  private lineOf(entry: Readonly<Record<string, string | number | Uint8Array | undefined>>): string {
    const fields: Record<string, unknown> = { time: new Date().toISOString(), server: this.options.server };
    for (const [name, value] of Object.entries(entry)) {
      if (value === undefined || typeof value === "number") {
        fields[name] = value;
      } else if (value.length > 0) {
        const text = typeof value === "string" ? value : utf8Decode(value);
        const part = (text ?? value).slice(0, FIELD_LENGTH_MAX);
        fields[text === undefined ? `${name}_base64` : name] = typeof part === "string" ? part : Buffer.from(part).toString("base64");
        fields[`${name}_cut`] = part.length < (text ?? value).length || undefined;
      }
    }
    return `${JSON.stringify(fields).replace(HIDDEN, escaped)}\n`;
  }
}

function escaped(character: string): string {
  return character.replace(/./gs, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`);
}
