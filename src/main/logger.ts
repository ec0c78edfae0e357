/** The server's log: one line of JSON for machines, or one readable line for people. It must never write to stdout. */
import { writeSync } from "node:fs";
import type { LogFormat, LogLevel, ServerConfig } from "../server/config.js";
import type { LogFields, Logger } from "../server/logger.js";

const STDERR = 2;
/** The numbers of pino and bunyan, so that their tools can read the JSON lines. */
const LEVEL_NUMBERS: Readonly<Record<LogLevel, number>> = { trace: 10, debug: 20, info: 30, warn: 40, error: 50, fatal: 60 };
/** Callers choose parts of some messages. Their text must not forge a log line or steer a terminal. */
const CONTROL = /\p{Cc}/gu;

type Entry = {
  readonly level: LogLevel;
  readonly server: string;
  readonly code: string;
  readonly message: string;
  readonly fields: LogFields;
};

/** A logger that passes the entries of `logLevel` and above to `write`, which by default prints them on stderr. */
export function createLogger({ logLevel, logFormat, paxosAddress }: ServerConfig, write = toStderr(logFormat)): Logger {
  return {
    log(level, code, message, fields = {}) {
      if (LEVEL_NUMBERS[level] >= LEVEL_NUMBERS[logLevel]) {
        try {
          write({ level, server: paxosAddress, code, message, fields });
        } catch {
          // The reader is gone or slow, or `onLog` has failed. A lost line must neither stop the server nor keep it from stopping.
        }
      }
    },
  };
}

/** Writes synchronously: the last line before a stop matters most, and the hot path logs nothing. */
function toStderr(format: LogFormat): (entry: Entry) => void {
  const lineOf = format === "pretty" || (format === "auto" && process.stderr.isTTY) ? prettyLine : jsonLine;
  return (entry) => writeSync(STDERR, lineOf(entry, new Date()));
}

/** `{"level":30,"time":"2026-12-01T12:00:01.123Z","server":"127.0.0.1:9000","code":"founded","a":1,"msg":"text"}` */
export function jsonLine({ level, server, code, message, fields }: Entry, time: Date): string {
  return `${JSON.stringify({ level: LEVEL_NUMBERS[level], time, server, code, ...fields, msg: message })}\n`;
}

/** `12:00:01.123 info  127.0.0.1:9000 founded: text (a=1)` */
export function prettyLine({ level, server, code, message, fields }: Entry, time: Date): string {
  const pairs = Object.entries(fields).map(([key, value]) => `${key}=${value}`);
  const rest = pairs.length > 0 ? ` (${pairs.join(" ")})` : "";
  const line = `${time.toISOString().slice(11, 23)} ${level.padEnd(5)} ${server} ${code}: ${message}${rest}`;
  return `${line.replace(CONTROL, "\ufffd")}\n`;
}
