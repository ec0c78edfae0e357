/** The numbers that JavaScript would round, or spell otherwise. A reviver is slow, so it runs only where there may be one. */

const NUMBER = /^(-?\d+)(?:\.(\d+))?(?:e\+?(\d+))?$/i;
/** 2^53 has 16 digits, and begins with a 9. */
const LONG_INTEGER = /(?:^|[\s:,[])-?(?:\d{17}|9\d{15}|[\d.]{17,}e\+?\d)/i;
/** Each number, and the odd piece of a string. */
const TOKENS = /(?<![^\s:,[])-?\d[\d.e+-]*(?![^\s,\]}])/gi;

/** Parses with `revive` of each number and its text. */
export function parseNumbers(source: string, revive: (number: number, text: string) => unknown): unknown {
  return JSON.parse(source, (_, part, context) => (typeof part === "number" ? revive(part, context.source ?? "") : part));
}

/** Each number will be written as it is stored. To a reader in Python or Go, 1.0 is not 1. */
export function parseVerbatim(source: string): unknown {
  const isRespelled = (text: string): boolean => text !== String(Number(text));
  const keep = (number: number, text: string): unknown => (isRespelled(text) ? JSON.rawJSON(text) : number);
  return source.match(TOKENS)?.some(isRespelled) ? parseNumbers(source, keep) : JSON.parse(source);
}

/** First looks for 16 digits or points in a row, from the last one back. That skips most of the text, which the pattern cannot. */
export function mayHaveLongInteger(source: string): boolean {
  const isInRun = (code: number): boolean => code >= 0x2e && code <= 0x39;
  for (let at = 15; at < source.length; at += 16) {
    for (const last = at; isInRun(source.charCodeAt(at)); at--) {
      if (last - at === 15) {
        return LONG_INTEGER.test(source);
      }
    }
  }
  return false;
}

/** A bigint if `text` has all digits of an unsafe integer, as 1e30 has not. Otherwise `number`. */
export function widened(number: number, text: string): number | bigint {
  const [, whole, fraction = "", exponent = 0] = (Math.abs(number) > Number.MAX_SAFE_INTEGER && NUMBER.exec(text)) || [];
  const shift = Number(exponent);
  const isInteger = whole !== undefined && shift <= fraction.length && !/[1-9]/.test(fraction.slice(shift));
  return isInteger ? BigInt(whole + fraction.slice(0, shift)) : number;
}

/** Each number of `source`, as `widened` gives it, and the odd piece of a string. */
export function numbersIn(source: string): ReadonlySet<number | bigint> {
  return new Set(source.match(TOKENS)?.map((text) => widened(Number(text), text)));
}

/** A number, unless that would write other digits. */
export function narrowed(value: number | bigint): number | bigint {
  return typeof value === "bigint" && String(Number(value)) === String(value) ? Number(value) : value;
}

/** What a program gets for a stored number. */
export function exact(number: number, text: string): number | bigint {
  return narrowed(widened(number, text));
}

/** Whether a program gets other significant digits than `text` has. */
export function isRounded(number: number, text: string): boolean {
  const digitsOf = (spelled: string): string | undefined => /[1-9](?:\d*[1-9])?/.exec(spelled.replace(/\.|e.*/gi, ""))?.[0];
  return digitsOf(text) !== digitsOf(String(exact(number, text)));
}
