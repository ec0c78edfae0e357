/** The server's log: one line of JSON for machines, or one readable line for people. */

import { writeSync } from "node:fs";
import type { LogCode } from "../base/log-codes.ts";
import type { LogLevel, ServerConfig } from "../core/server/terms/config.ts";
import type { LogFields, Logger } from "../core/server/terms/logger.ts";
import { withEtcdReady } from "./etcd-ready.ts";
import { append, rotateIfFull } from "./log-file.ts";

const STREAMS = { stderr: ["stderr"], stdout: ["stdout"], both: ["stderr", "stdout"], journal: ["stderr"] } as const;
const DESCRIPTORS = { stdout: 1, stderr: 2 };
/** The priorities of syslog. The journal takes one from the start of a line. */
const PRIORITIES: Readonly<Record<LogLevel, number>> = { trace: 7, debug: 7, info: 6, warn: 4, error: 3, fatal: 2 };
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

type Output = (entry: Entry) => void;

/** A logger that passes the entries of `logLevel` and above to `write`, or else to `logStream`, and to `logFile`. */
export function createLogger(config: ServerConfig, write?: Output): Logger {
  const { logLevel, logFile, logStream, paxosAddress } = config;
  const streams = write === undefined ? STREAMS[logStream].map((name) => toStream(name, config)) : [write];
  const outputs = logFile === null ? streams : [...streams, toFile(logFile, config, streams)];
  const logger: Logger = {
    log(level, code, message, fields = {}) {
      if (LEVEL_NUMBERS[level] >= LEVEL_NUMBERS[logLevel]) {
        writeAll(outputs, { level, server: paxosAddress, code, message, fields });
      }
    },
  };
  return config.logEtcdReady === "true" ? withEtcdReady(logger, config) : logger;
}

function writeAll(outputs: readonly Output[], entry: Entry): void {
  for (const output of outputs) {
    try {
      output(entry);
    } catch {
      // The reader is gone or slow, or `onLog` has failed. A lost line must neither stop the server nor keep it from stopping.
    }
  }
}

/** Writes synchronously: the last line before a stop matters most, and the hot path logs nothing. */
function toStream(name: keyof typeof DESCRIPTORS, config: ServerConfig): Output {
  const lineOf = formatOf(config, () => process[name].isTTY);
  const { JOURNAL_STREAM: journal } = process.env; // systemd sets it if it reads the stream
  const hasPriority = config.logStream === "journal" && journal !== undefined;
  return (entry) => writeSync(DESCRIPTORS[name], `${hasPriority ? `<${PRIORITIES[entry.level]}>` : ""}${lineOf(entry, new Date())}`);
}

/** `others` hear once of each spell of failures. */
function toFile(path: string, config: ServerConfig, others: readonly Output[]): Output {
  const lineOf = formatOf(config, () => false);
  let isFailing = false;
  const succeed = (): void => {
    isFailing = false;
  };
  const fail = (what: string, error: unknown): void => {
    if (!isFailing) {
      isFailing = true;
      const message = `log_file ${what}: ${String(error)}`;
      writeAll(others, { level: "warn", server: config.paxosAddress, code: "log-file", message, fields: {} });
    }
  };
  return (entry) => {
    const now = new Date();
    try {
      append(path, lineOf(entry, now));
      rotateIfFull(path, config, now).then(succeed, (error) => fail("cannot be rotated", error));
    } catch (error) {
      fail("gets no lines", error);
    }
  };
}

/** As in etcd, zap's lines are JSON on a terminal too: a container may have one. */
function formatOf({ logFormat, logFields }: ServerConfig, isTerminal: () => boolean): (entry: Entry, time: Date) => string {
  if (logFormat !== "pretty" && logFields === "zap") {
    return zapLine;
  }
  return logFormat === "pretty" || (logFormat === "auto" && isTerminal()) ? prettyLine : jsonLine;
}

/** The fields of `jsonLine`, but with the level as one of zap's words, and with `ts`. Patterns for etcd expect six decimals there. */
export function zapLine({ level, server, code, message, fields }: Entry, time: Date): string {
  const head = { level: level === "trace" ? "debug" : level, ts: time.toISOString().replace("Z", "000Z"), msg: message };
  return `${JSON.stringify({ ...head, time, server, code, ...fields })}\n`;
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
