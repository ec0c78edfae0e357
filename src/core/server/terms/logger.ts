/** The server layer's structured log: a stable code, a sentence and plain fields. It must never contain a secret or a user's value. */
import type { LogCode } from "../../../base/log-codes.ts";
import type { Message } from "../../../paxos/terms/message.ts";

/** Plain values that go with a line of the log. */
export type LogFields = Readonly<Record<string, string | number | boolean | null>>;

/** A line of the level `trace`, with the facts of its message. */
export type MessageLine = {
  /** As in the log, but without what a Ping or a Pong tells of its sender. */
  readonly text: string;
  /** The addresses that end the text. */
  readonly peers: readonly string[];
  readonly kind: Message["kind"];
  /** Whether `fail_rate` has kept the message from its receiver. */
  readonly isDropped?: boolean;
  /** Of a Ping or a Pong. */
  readonly seq?: number;
  readonly isPreVote?: boolean;
  /** Of a Propose, its answers and an Inform. */
  readonly ballot?: string;
  readonly slots?: readonly number[];
  /** Whether the message carries batches, or asks for some, and no command of a user. */
  readonly isUpkeep?: boolean;
};

export interface Logger {
  log(level: "trace" | "debug" | "info" | "warn" | "error" | "fatal", code: LogCode, text: string, fields?: LogFields): void;
}

/** Says nothing: for tests and simulations that watch by other means. */
export const SILENT_LOGGER: Logger = { log() {} };
