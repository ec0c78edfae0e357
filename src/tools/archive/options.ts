/** Reads the flags that the commands of `synod archive` share. A wrong value throws a `CliError` with status 128. */
import { ambiguityNote, parseDuration } from "../../base/quantities.ts";
import { badArgument } from "../../terminal/errors.ts";
import { camelCase, type Flags, numberFlag, textFlag } from "../../terminal/flags.ts";
import { parseTime } from "./times.ts";

/** Milliseconds since 1970 of the flag `--name`, if it was given. */
export function timeFlag(flags: Flags, name: string): number | undefined {
  const text = textFlag(flags, name);
  return text === undefined ? undefined : parseTime(text, `--${name}`);
}

/** Milliseconds of the flag `--name`, such as `10s` or `7d`, if it was given. `forever` is Infinity, where it is allowed. */
export function durationFlag(flags: Flags, name: string, { allowsForever = false } = {}): number | undefined {
  const text = textFlag(flags, camelCase(name));
  if (text === undefined) {
    return undefined;
  }
  const ms = allowsForever && /^forever$/i.test(text) ? Number.POSITIVE_INFINITY : parseDuration(text);
  if (ms === undefined || ms <= 0) {
    const examples = allowsForever ? "12h or 7d, or forever" : "10s or 5m";
    throw badArgument(
      `--${name} is '${text}'${ambiguityNote(text)}; expected a duration above zero with its unit, such as ${examples}`,
      `--${name} ${allowsForever ? "7d" : "10s"}`,
    );
  }
  return ms;
}

/** The point that --at or --rev names; undefined without either. */
export function pointFlag(flags: Flags): { readonly timeMs: number } | { readonly revision: number } | undefined {
  const [timeMs, revision] = [timeFlag(flags, "at"), numberFlag(flags, "rev", 1)];
  if (timeMs !== undefined && revision !== undefined) {
    throw badArgument("--at and --rev are both given", "only one of them");
  }
  return timeMs !== undefined ? { timeMs } : revision !== undefined ? { revision } : undefined;
}
