/**
 * Decides when a queue is scanned for requests whose clients are gone: rarely, and only if it is long.
 * Checking every request is too slow for the hot path, but without a scan cancelled requests could fill the queue until their deadlines.
 */

import { MICROS_A_MILLI } from "../../base/time.js";
import type { Micros } from "../../paxos/terms/ids.js";

/** A shorter queue is not scanned. */
export const SCAN_WAITING_MIN = 1024;
/** The minimum time between two scans. */
export const SCAN_INTERVAL_MS = 1000;

export class AbandonedRequestScan {
  private next: Micros = 0;

  /** Whether a queue of `waiting` requests should be scanned now. */
  due(now: Micros, waiting: number): boolean {
    if (waiting < SCAN_WAITING_MIN || now < this.next) {
      return false;
    }
    this.next = now + SCAN_INTERVAL_MS * MICROS_A_MILLI;
    return true;
  }
}
