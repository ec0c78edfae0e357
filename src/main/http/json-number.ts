/** Whole numbers as etcd's gateway reads them: in JSON's grammar, with or without quotes, and never rounded. */

const NUMBER = /^(-?)(0|[1-9]\d*)(?:\.(\d+))?(?:[eE]([+-]?\d+))?$/;
/** Of the largest number in 64 bits. */
const DIGITS_MAX = 20;

/** The plain digits of `text`, with its sign. Undefined if it is no number, has a fraction, or is far too large. */
export function wholeNumberOf(text: string): string | undefined {
  const [, sign, whole, fraction = "", exponent = "0"] = NUMBER.exec(text) ?? [];
  if (whole === undefined) {
    return undefined;
  }
  const digits = whole + fraction;
  const first = digits.search(/[1-9]/);
  if (first < 0) {
    return "0";
  }
  const point = whole.length + Number(exponent);
  if (point <= first || point - first > DIGITS_MAX || /[1-9]/.test(digits.slice(point))) {
    return undefined;
  }
  return sign + digits.slice(first, point).padEnd(point - first, "0");
}

/** Whether `JSON.parse` may turn `token` into a whole number of 64 bits that it is not. */
export function mayBeRounded(token: string): boolean {
  const parsed = Number(token);
  const isInRange = Number.isInteger(parsed) && Math.abs(parsed) <= 2 ** 64 && NUMBER.test(token);
  return isInRange && !(Number.isSafeInteger(parsed) && wholeNumberOf(token) === String(parsed));
}
