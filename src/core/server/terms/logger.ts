/** The server layer's structured log: a stable code, a sentence and plain fields. It must never contain a secret or a user's value. */
import type { LogCode } from "../../../base/log-codes.js";

/** Plain values that go with a line of the log. */
export type LogFields = Readonly<Record<string, string | number | boolean | null>>;

export interface Logger {
  log(level: "trace" | "debug" | "info" | "warn" | "error" | "fatal", code: LogCode, text: string, fields?: LogFields): void;
}

/** Says nothing: for tests and simulations that watch by other means. */
export const SILENT_LOGGER: Logger = { log() {} };
