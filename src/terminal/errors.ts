/** A failure as the user sees it: one sentence, one thing to try, one exit status. It must never show a stack for a user's mistake. */

import { EncodingError } from "../base/encoding.ts";
import { InputTooLarge } from "../base/limited-input.ts";
import { hidePasswords } from "../base/passwords.ts";
import { asTyped } from "./as-typed.ts";
import { harmless } from "./output/text.ts";

/** Exit statuses, with the numbers of etcd's tools. Scripts rely on them. */
export const EXIT = {
  ok: 0,
  /** A failure without a number of its own, such as a timeout. */
  error: 1,
  /** No server could be reached, or the connection broke. */
  badConnection: 2,
  /** The input was not understood, or is not allowed. */
  invalidInput: 3,
  /** A server refused, or the feature is not supported. */
  serverError: 4,
  /** A server or the cluster is unhealthy, or the command was interrupted. */
  unhealthy: 5,
  /** A file or a stream could not be read or written. */
  io: 6,
  /** A check reached its limit without a verdict. */
  undecided: 7,
  /** A dry run has found a difference, and was asked to say so. */
  differs: 8,
  /** A lock is taken. This is EX_TEMPFAIL, far from the small numbers that `lock` passes on from its command. */
  lockTaken: 75,
  /** The command line or the configuration is wrong. */
  badArguments: 128,
} as const;

/** The hint for a file that the decoder refuses. */
export const SAVE_AS_UTF8 = "saving it as UTF-8";

/** The facts of a `CliError`. */
export type CliErrorOptions = {
  readonly exitCode: number;
  /** The text after "try:". A command stands alone in the first line, so that it can be pasted; further lines explain it. */
  readonly hint?: string | undefined;
  readonly cause?: unknown;
};

/** A failure that is worded for the user. */
export class CliError extends Error {
  override readonly name = "CliError";
  readonly exitCode: number;
  readonly hint: string | undefined;

  constructor(message: string, options: CliErrorOptions) {
    super(hidePasswords(message), options.cause === undefined ? undefined : { cause: options.cause });
    this.exitCode = options.exitCode;
    this.hint = options.hint && hidePasswords(options.hint);
  }

  /** The same failure with another status or hint. */
  with(changes: Partial<CliErrorOptions>): CliError {
    return new CliError(this.message, { exitCode: this.exitCode, hint: this.hint, cause: this.cause, ...changes });
  }
}

/** A mistake in arguments or configuration: status 128. */
export function badArgument(message: string, hint?: string): CliError {
  return new CliError(message, { exitCode: EXIT.badArguments, hint });
}

/** A mistake in the text that a command reads: status 3. */
export function badInput(message: string, hint: string): CliError {
  return new CliError(message, { exitCode: EXIT.invalidInput, hint });
}

/** A command cannot go on: status 1. */
export function refusal(message: string, hint: string): CliError {
  return new CliError(message, { exitCode: EXIT.error, hint });
}

/** A file or a stream has failed: status 6. The system's reason follows `what`. */
export function fileFailure(what: string, cause: unknown, hint?: string): CliError {
  return new CliError(`${what}: ${reasonOf(cause)}`, { exitCode: EXIT.io, hint, cause });
}

/** The code of a system error, such as ENOENT, or that the input is too large or no text. */
export function reasonOf(error: unknown): string {
  if (error instanceof InputTooLarge || error instanceof EncodingError) {
    return error.message;
  }
  return String(Error.isError(error) && "code" in error ? error.code : error);
}

/** The hint for a failure to read a file as text: `usual`, unless the decoder has refused the file. */
export function readingHint(error: unknown, usual: string): string {
  return error instanceof EncodingError ? SAVE_AS_UTF8 : usual;
}

/** The lines for stderr. */
export function renderError(error: CliError): string {
  return `Error: ${harmless(error.message)}\n${renderHint(error)}`;
}

/** The "try:" lines of an error, if it has a hint. */
export function renderHint({ hint }: CliError): string {
  return hint === undefined ? "" : `try: ${harmless(asTyped(hint)).replaceAll("\n", "\n     ")}\n`;
}
