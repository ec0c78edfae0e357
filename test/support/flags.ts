/** The flags of programs that run tests for long: each wrong one is told with what is allowed, and ends the program. */

const BAD_ARGUMENTS = 128;

export function fail(message: string): never {
  console.error(`Error: ${message}`);
  process.exit(BAD_ARGUMENTS);
}

type Bounds = { readonly min: number; readonly max: number; readonly isWhole: boolean };

/** The number that was given for `flag`. */
export function numberOf(flag: string, text: string, { min, max, isWhole }: Bounds): number {
  const value = Number(text);
  if (text.trim() === "" || !(value >= min && value <= max) || (isWhole && !Number.isInteger(value))) {
    fail(`--${flag} ${text}: give ${isWhole ? "a whole number" : "a number"} from ${min} to ${max}`);
  }
  return value;
}

/** Returns the result of `read`; if it throws, the program ends with the reason and with `example`. */
export function flagsOf<T>(read: () => T, example: string): T {
  try {
    return read();
  } catch (error) {
    return fail(`${error instanceof Error ? error.message : String(error)}\ntry: ${example}`);
  }
}
