/**
 * Bounds the memory of all connections of a server. Answers may take half of what requests leave. From half of that on, memory is tight:
 * answers are made only as fast as clients take them, and a connection above its share begins no further call.
 * Only when answers have no room left does it end connections: those that take nothing, and the heaviest if a flood fills all memory.
 */
import type { GrpcLimits } from "./terms/limits.ts";

/** A connection is not charged for so many bytes of answers, so that each client of a crowd can have a piece under way. */
export const FREE_BYTES = 32 * 1024;
/**
 * While answers have no room left, a connection above its share ends after so many checks in which its client took nothing.
 * That proves no fault of the client: Linux reports a slow reader's progress only in steps of up to 1.3 MB.
 */
export const STALLED_CHECKS_MAX = 10;
/** The minimum growth between two counts, as a share of the limit. The limit can be exceeded by that much. */
const GROWTH_SHARE = 1 / 16;

/** One connection, as this bound sees it. */
export interface Holder {
  /** All its memory. */
  readonly held: number;
  /** The part of `held` that answers take. */
  readonly unsent: number;
  /** What the answers of its calls under way will add. */
  readonly expected: number;
  /** The checks in a row at which an answer waited for its client, and no byte had left. */
  readonly stalledChecks: number;
  /** Frees `bytes`, as far as it can, by refusing calls that have not begun. */
  shed(bytes: number): void;
  end(why: string): void;
}

type Weight = { readonly holder: Holder; readonly bytes: number };

export class ConnectionMemory {
  /** The bytes of answers that one connection may hold. It is finite while memory is tight. */
  shareBytes = Number.POSITIVE_INFINITY;
  private readonly limits: GrpcLimits;
  private readonly holders: () => Iterable<Holder>;
  /** Bytes by which memory may grow before it is counted. */
  private growthLeft = 0;
  /** What answers may take besides what they have. */
  private spareBytes = 0;
  private excessBytes = 0;
  private isFreeing = false;

  constructor(limits: GrpcLimits, holders: () => Iterable<Holder>) {
    this.limits = limits;
    this.holders = holders;
  }

  /** A connection holds `bytes` more. Releases are not reported: they are found by the next count. */
  readonly grew = (bytes: number): void => {
    this.growthLeft -= bytes;
    if (this.growthLeft < 0) {
      this.count();
    }
    if (this.excessBytes > 0 && !this.isFreeing) {
      this.isFreeing = true;
      queueMicrotask(() => this.free()); // not in the middle of a call: ending a connection runs handlers
    }
  };

  /** Whether answers have room beyond `bytes`, for a message that must be in memory as a whole. */
  readonly hasSpare = (bytes: number): boolean => {
    if (this.spareBytes <= bytes) {
      this.count();
    }
    return this.spareBytes > bytes;
  };

  /** Once a second. */
  check(): void {
    this.free();
    const stalled = [...this.holders()].filter(({ stalledChecks }) => stalledChecks >= STALLED_CHECKS_MAX);
    for (const holder of stalled.sort((one, other) => other.unsent - one.unsent)) {
      const { unsent, stalledChecks } = holder;
      if (unsent > this.shareBytes && this.spareBytes <= 0) {
        holder.end(`it took no bytes for ${stalledChecks} s, while ${unsent} bytes waited for it and the server needed the memory`);
        this.count();
      }
    }
  }

  private count(): void {
    let requests = 0;
    let answers = 0;
    let charged = 0;
    let sharers = 1; // the next one too
    for (const { held, unsent, expected } of this.holders()) {
      requests += held - unsent;
      charged += chargeOf(held, unsent);
      if (unsent + expected > FREE_BYTES) {
        answers += unsent + expected - FREE_BYTES;
        sharers++;
      }
    }
    const limit = this.limits.heldBytesMaxAt?.(charged) ?? this.limits.heldBytesMax;
    const answersMax = (limit - requests) / 2;
    this.excessBytes = charged - limit;
    this.spareBytes = answersMax - answers;
    this.shareBytes = answers > answersMax / 2 ? FREE_BYTES + Math.max(0, this.spareBytes) / sharers : Number.POSITIVE_INFINITY;
    this.growthLeft = Math.max(answersMax / 2 - answers, limit * GROWTH_SHARE);
  }

  /** Takes the excess from the heaviest: first their calls that have not begun, and the connection if it is the heaviest even then. */
  private free(): void {
    this.count();
    let left = this.excessBytes;
    const heaviestFirst = left > 0 ? [...this.holders()].map(weightOf).sort((one, other) => other.bytes - one.bytes) : [];
    for (const [at, { holder, bytes }] of heaviestFirst.entries()) {
      if (left <= 0) {
        break;
      }
      const kept = shedUntil(holder, bytes - left);
      left -= bytes - kept;
      if (left > 0 && kept >= (heaviestFirst[at + 1]?.bytes ?? 0)) {
        left -= kept;
        holder.end(`${kept} bytes wait for this connection, more than for any other`);
      }
    }
    this.excessBytes = 0;
    this.isFreeing = false;
  }
}

/** Returns the weight that is left. Refusals take a little memory themselves, so one round may fall short. */
function shedUntil(holder: Holder, bytesMax: number): number {
  let before = Number.POSITIVE_INFINITY;
  let { bytes } = weightOf(holder);
  while (bytes > bytesMax && bytes < before) {
    before = bytes;
    holder.shed(bytes - bytesMax);
    bytes = weightOf(holder).bytes;
  }
  return bytes;
}

function weightOf(holder: Holder): Weight {
  return { holder, bytes: chargeOf(holder.held, holder.unsent) };
}

function chargeOf(held: number, unsent: number): number {
  return held - Math.min(unsent, FREE_BYTES);
}
