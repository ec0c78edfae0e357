/**
 * Names the clients that meet a limit, fail the TLS checks or make slow calls, so that an operator can find them afterwards. Each host is
 * logged once a minute for each kind of trouble. It must never log a value.
 */

import type { LogCode } from "../../base/log-codes.ts";
import { formatBytes } from "../../base/quantities.ts";
import { MICROS_A_MILLI } from "../../base/time.ts";
import type { Keys } from "../../core/kv/auth/rights.ts";
import { decodeCommand } from "../../core/kv/operations/command.ts";
import type { Clock } from "../../core/ports/clock.ts";
import { LimitedLog } from "../../core/server/monitors/limited-log.ts";
import type { Logger } from "../../core/server/terms/logger.ts";
import type { CertificateLabel } from "../../grpc/terms/caller.ts";
import { type Metadata, metadataGet } from "../../grpc/terms/metadata.ts";
import type { Micros } from "../../paxos/terms/ids.ts";
import { firstRangeOf } from "./audit/writes.ts";

/** Longer keys are cut. */
const KEY_BYTES_MAX = 256;
const PRINTABLE = { from: 0x20, end: 0x7f } as const;

/** What a call asked for: the keys of a read, or the encoded command of a write. */
export type Asked = Keys | Uint8Array | undefined;

export type AnsweredCall = {
  readonly address: string;
  readonly user: string;
  readonly path: string;
  readonly begunAt: Micros;
  readonly asked: Asked;
  readonly responseBytes: number;
};

export class ClientLog {
  private readonly log: Logger;
  private readonly clock: Pick<Clock, "nowMicros">;
  private readonly slowMicros: Micros;
  private readonly limits: LimitedLog;
  private readonly refusals: LimitedLog;
  private readonly slowCalls: LimitedLog;

  /** With a `slowCallMs` of 0, no call is slow. */
  constructor(log: Logger, clock: Pick<Clock, "nowMicros">, slowCallMs = 0) {
    this.log = log;
    this.clock = clock;
    this.slowMicros = slowCallMs === 0 ? Number.POSITIVE_INFINITY : slowCallMs * MICROS_A_MILLI;
    this.limits = new LimitedLog(log, "Many clients meet limits");
    this.refusals = new LimitedLog(log, "Many clients fail the TLS checks");
    this.slowCalls = new LimitedLog(log, "Many clients have slow calls");
  }

  /** See `GrpcServices.onLimit`. */
  readonly onLimit = (address: string, text: string, trailers?: Metadata, code: LogCode = "connections"): void => {
    const reason = trailers === undefined ? text : `A call was refused: ${metadataGet(trailers, "synod-detail") ?? text}`;
    if (this.limits.admits(`${hostOf(address)} ${withoutNumbers(reason)}`, this.clock.nowMicros())) {
      this.log.log("warn", code, `The caller ${address} met a limit. ${reason}`, { caller: address });
    }
  };

  /** See `TlsServerOptions.onRefused`. */
  readonly onRefused = (address: string, reason: string, certificate?: CertificateLabel): void => {
    if (this.refusals.admits(`${hostOf(address)} ${reason} ${certificate?.commonName}`, this.clock.nowMicros())) {
      this.log.log("warn", "client-refused", `A client was turned away: ${reason}.`, { caller: address, ...certificate });
    }
  };

  /** This is on the hot path. */
  isSlow(begunAt: Micros): boolean {
    return this.clock.nowMicros() - begunAt > this.slowMicros;
  }

  /** A small call that only waited must not hide a large one of the same host, so each order of magnitude gets a line. */
  onSlow({ address, user, path, begunAt, asked, responseBytes }: AnsweredCall): void {
    const now = this.clock.nowMicros();
    const requestBytes = asked instanceof Uint8Array ? asked.length : 0;
    if (!this.slowCalls.admits(`${hostOf(address)} ${path} ${String(requestBytes + responseBytes).length}`, now)) {
      return;
    }
    const keys = asked instanceof Uint8Array ? firstRangeOf(decodeCommand(asked)) : asked;
    const tookMs = Math.ceil((now - begunAt) / MICROS_A_MILLI);
    const text = `A call of ${address} took ${tookMs} ms, and its answer has ${formatBytes(responseBytes)}.`;
    this.log.log("warn", "slow-call", text, {
      ...{ caller: address, ...(user !== "" && { user }), call: path },
      ...(keys && { key: keyText(keys.key) }),
      ...(keys?.rangeEnd && { rangeEnd: keyText(keys.rangeEnd) }),
      ...{ ...(requestBytes > 0 && { requestBytes }), responseBytes, tookMs },
    });
  }
}

function hostOf(address: string): string {
  return address.replace(/:\d+$/, "");
}

function withoutNumbers(text: string): string {
  return text.replace(/\d+/g, "");
}

/** Bytes that are not printable ASCII become `\xNN`. */
function keyText(key: Uint8Array): string {
  const shown = Array.from(key.subarray(0, KEY_BYTES_MAX), (byte) =>
    byte >= PRINTABLE.from && byte < PRINTABLE.end ? String.fromCharCode(byte) : `\\x${byte.toString(16).padStart(2, "0")}`,
  );
  return `${shown.join("")}${key.length > KEY_BYTES_MAX ? "..." : ""}`;
}
