/** The server's log: one line of JSON for machines, or one readable line for people. It must never write to stdout. */

import { closeSync, constants, openSync, writeSync } from "node:fs";
import type { LogCode } from "../base/log-codes.js";
import type { LogFormat, LogLevel, ServerConfig } from "../server/config.js";
import type { LogFields, Logger } from "../server/logger.js";

const STDERR = 2;
/** As etcd makes its log file, so that collectors under another user can read it. */
const FILE_MODE = 0o644;
/** The numbers of pino and bunyan, so that their tools can read the JSON lines. */
const LEVEL_NUMBERS: Readonly<Record<LogLevel, number>> = { trace: 10, debug: 20, info: 30, warn: 40, error: 50, fatal: 60 };
/** Callers choose parts of some messages. Their text must not forge a log line or steer a terminal. */
const CONTROL = /\p{Cc}/gu;

type Entry = {
  readonly level: LogLevel;
  readonly server: string;
  readonly code: LogCode;
  readonly message: string;
  readonly fields: LogFields;
};

/** A logger that passes the entries of `logLevel` and above to `write`, which by default prints them on stderr, and to `logFile`. */
export function createLogger({ logLevel, logFormat, logFile, paxosAddress }: ServerConfig, write = toStderr(logFormat)): Logger {
  const outputs = logFile === null ? [write] : [write, toFile(logFile, logFormat, write)];
  return {
    log(level, code, message, fields = {}) {
      for (const output of LEVEL_NUMBERS[level] >= LEVEL_NUMBERS[logLevel] ? outputs : []) {
        try {
          output({ level, server: paxosAddress, code, message, fields });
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

/** Opens the file for each line, so that a rotation needs no signal. `complain` hears once of each spell of failures. */
function toFile(path: string, format: LogFormat, complain: (entry: Entry) => void): (entry: Entry) => void {
  const lineOf = format === "pretty" ? prettyLine : jsonLine;
  let isFailing = false;
  return (entry) => {
    try {
      append(path, lineOf(entry, new Date()));
      isFailing = false;
    } catch (error) {
      if (!isFailing) {
        isFailing = true;
        complain({ ...entry, level: "warn", code: "log-file", message: `log_file gets no lines: ${String(error)}`, fields: {} });
      }
    }
  };
}

/** A pipe without a reader fails, and does not block the server. */
function append(path: string, line: string): void {
  const file = openSync(path, constants.O_WRONLY | constants.O_CREAT | constants.O_APPEND | constants.O_NONBLOCK, FILE_MODE);
  try {
    writeSync(file, line);
  } finally {
    closeSync(file);
  }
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
