/**
 * The audit log: one line of JSON for each login, refusal and change of users or members. It must never make a call wait, and never hold
 * a value, a password or a token. Lines that cannot be written are counted, and the next line that can tells how many.
 */
import { isUtf8 } from "../../../base/native.ts";
import { utf8Encode } from "../../../base/utf8.ts";
import { mergeRanges, type Ranges } from "../../../core/kv/auth/ranges.ts";
import { prefixEnd } from "../../../core/kv/model.ts";
import type { Clock, TimerHandle } from "../../../core/ports/clock.ts";
import type { Logger } from "../../../core/server/terms/logger.ts";
import type { Caller } from "../../../grpc/terms/caller.ts";
import { LENIENT } from "../messages.ts";
import { Allowance } from "./allowance.ts";

/** Lines wait for a slow disk up to this many characters. Refusals, which anybody can cause, get only half of that. */
export const WAITING_CHARACTERS_MAX = 8 * 1024 * 1024;
/** A server that stops waits this long for the disk. */
const FLUSH_MS_MAX = 2000;
/** Lines that were left out are told after this long, together. */
export const OMITTED_TOLD_MS = 60_000;
/** Callers choose names and keys, and must not fill the disk with a few calls. Longer ones are cut, and the line says so. */
export const FIELD_LENGTH_MAX = 1024;
/** JSON leaves these as they are, though they can steer a terminal, end a line, or reorder what a reader sees. */
const HIDDEN = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu;

const DONE: ReadonlySet<string> = new Set(["ok", "applied", "repeated"]);

/** A key or a range, and what a request does with it. `lease`: the one that a put attaches its key to. */
export type Span = {
  readonly op: "put" | "delete" | "get" | "compare";
  readonly key: Uint8Array;
  readonly rangeEnd?: Uint8Array | undefined;
  readonly lease?: string | undefined;
};

type Fields = { readonly [name: string]: string | number | boolean | Uint8Array | readonly Fields[] | undefined };

/** Fields that are undefined or false are left out. Keys are written as text; one that is no UTF-8 as base64, under the name `key_base64`. */
export type AuditEntry = {
  readonly who?: { readonly name: string; readonly proof?: string } | undefined;
  readonly caller?: Pick<Caller, "address">;
  /** Whether the proof of `who` is not, or no longer, that of a user. Callers without a proof are strangers anyway. */
  readonly isStranger?: boolean;
  /** Such as `/etcdserverpb.KV/Put`. */
  readonly call: string;
  /** The user or member that the call is about. */
  readonly target?: string | undefined;
  readonly role?: string | undefined;
  readonly permission?: string | undefined;
  readonly op?: Span["op"] | undefined;
  readonly key?: Uint8Array | undefined;
  readonly rangeEnd?: Uint8Array | undefined;
  readonly lease?: string | undefined;
  /** All of them, if the line is about several. */
  readonly ranges?: readonly Span[] | undefined;
  /** The number of keys. */
  readonly deleted?: number | undefined;
  readonly session?: number | undefined;
  readonly seq?: number | undefined;
  /** The call got the outcome of an earlier write with its number. */
  readonly repeat?: boolean | undefined;
  readonly revision?: number | undefined;
  readonly slot?: number | undefined;
  /** `ok`, `applied` for a change that no call waited for, `repeated`, or the text of the error. */
  readonly result: string;
};

export type AuditOptions = {
  /** Appends to the log; null if there is none. */
  readonly append: ((lines: string) => Promise<void>) | null;
  /** The name of this server. */
  readonly server: string;
  readonly wantsWrites: boolean;
  /** If there are any, the writes below them are recorded, and no others. */
  readonly prefixes?: readonly string[] | null;
  readonly log: Logger;
  readonly clock: Clock;
};

export class Audit {
  readonly isOn: boolean;
  /** Whether writes of keys are to be recorded. */
  readonly wantsWrites: boolean;
  /** The keys whose writes are wanted, unless that is all of them. */
  readonly within?: Ranges | undefined;
  /** The lines lost since the start. */
  lost = 0;
  private readonly options: AuditOptions;
  /** Apart, so that a flood of cheap refusals does not hide guessed passwords. */
  private readonly allowances = { logins: new Allowance(), calls: new Allowance() };
  private omittedTimer: TimerHandle | undefined;
  private lostTold = 0;
  private isFailing = false;
  private waiting = { text: "", lines: 0 };
  private writing: Promise<void> | null = null;

  constructor(options: AuditOptions) {
    this.options = options;
    this.isOn = options.append !== null;
    const ranges = options.prefixes?.map((prefix) => utf8Encode(prefix)).map((key) => ({ key, rangeEnd: prefixEnd(key) }));
    this.within = ranges && mergeRanges(ranges);
    this.wantsWrites = this.isOn && (options.wantsWrites || ranges !== undefined);
  }

  /** Keys are copied before this returns. */
  record({ who, caller, isStranger, call, rangeEnd, ranges, result, ...rest }: AuditEntry): void {
    if (!this.isOn) {
      return;
    }
    const { clock } = this.options;
    const isDone = DONE.has(result);
    if (this.waiting.text.length >= (isDone ? WAITING_CHARACTERS_MAX : WAITING_CHARACTERS_MAX / 2)) {
      this.lose(1, "its disk is too slow");
      return;
    }
    const lineOf = (): string => {
      const all = ranges?.map(({ op, key, rangeEnd: end }) => ({ op, key, range_end: end }));
      const by = { user: who?.name, proof: who?.proof, address: caller?.address };
      return this.lineOf({ ...by, call, ...rest, range_end: rangeEnd, ranges: all, result });
    };
    const proof = isStranger === true ? "none" : (who?.proof ?? "none");
    const allowance = proof === "password" ? this.allowances.logins : proof === "none" ? this.allowances.calls : undefined;
    const line = isDone || allowance === undefined ? lineOf() : allowance.admit(caller?.address ?? "", lineOf, clock.nowMicros());
    if (line === undefined) {
      this.omittedTimer ??= clock.after(OMITTED_TOLD_MS, () => this.tellOmitted(), "background");
    } else {
      this.add(line);
    }
  }

  /** Resolves when every line is written or lost, or after FLUSH_MS_MAX. */
  async flushed(): Promise<void> {
    this.tellOmitted();
    if (this.writing !== null) {
      await Promise.race([this.writing, new Promise<void>((resolve) => this.options.clock.after(FLUSH_MS_MAX, resolve, "background"))]);
    }
  }

  private add(line: string): void {
    this.waiting.text += line;
    this.waiting.lines++;
    this.writing ??= this.write();
  }

  private tellOmitted(): void {
    this.omittedTimer?.cancel();
    this.omittedTimer = undefined;
    for (const [of, allowance] of Object.entries(this.allowances)) {
      for (const [host, omitted] of allowance.takeOmitted()) {
        this.add(this.lineOf({ omitted, of, host }));
      }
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

  private lineOf(entry: Fields): string {
    const fields = { time: new Date(this.options.clock.wallMillis()).toISOString(), server: this.options.server, ...written(entry) };
    return `${JSON.stringify(fields).replace(HIDDEN, escaped)}\n`;
  }
}

function written(entry: Fields): Record<string, unknown> {
  const fields: Record<string, unknown> = {};
  for (const [name, value] of Object.entries(entry)) {
    if (value === undefined || typeof value === "number" || typeof value === "boolean") {
      fields[name] = value === false ? undefined : value;
    } else if (typeof value !== "string" && !(value instanceof Uint8Array)) {
      fields[name] = value.map(written);
    } else if (value.length > 0) {
      const text = typeof value === "string" ? value : startOfText(value);
      const part = (text ?? value).slice(0, FIELD_LENGTH_MAX);
      fields[text === undefined ? `${name}_base64` : name] = typeof part === "string" ? part : part.toBase64();
      fields[`${name}_cut`] = part.length < (text ?? value).length || undefined;
    }
  }
  return fields;
}

/** More than FIELD_LENGTH_MAX characters of a long key, without a copy of the rest. Undefined if it is no UTF-8. */
function startOfText(bytes: Uint8Array): string | undefined {
  return isUtf8(bytes) ? LENIENT.decode(bytes.subarray(0, 4 * (FIELD_LENGTH_MAX + 1))) : undefined;
}

function escaped(character: string): string {
  return character.replace(/./gs, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`);
}
