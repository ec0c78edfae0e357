/** Keeps numbers as they are written in JSON, where JavaScript would round them or spell them otherwise. */
import { stringify } from "./source.ts";

const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.e+-]*/gi;

/** The numbers of a JSON text, as they are written. */
export function numbersIn(source: string): readonly string[] {
  return (source.match(STRING_OR_NUMBER) ?? []).filter((token) => !token.startsWith('"'));
}

/** Makes a string of each number that `isMasked`: `mask`, which no value has, and then the number as it is written. */
export function parseMasked(source: string, mask: string, isMasked: (number: string) => boolean): unknown {
  return JSON.parse(source.replace(STRING_OR_NUMBER, (token) => (!token.startsWith('"') && isMasked(token) ? `"${mask}${token}"` : token)));
}

export function stringifyMasked(value: unknown, mask: string): string {
  return stringify(value).replace(new RegExp(`"${mask}([^"]+)"`, "g"), "$1");
}

/** Whether JavaScript writes it otherwise. To a reader in Python or Go, 1.0 is not 1, and 1e+21 is no integer. */
export function isRespelled(number: string): boolean {
  return number !== String(Number(number));
}

export function isRounded(number: string): boolean {
  return isRespelled(number) && digitsOf(number) !== digitsOf(String(Number(number)));
}

/** The significant digits: "15" for both 1.50 and 15e2. */
function digitsOf(number: string): string {
  return /[1-9](?:\d*[1-9])?/.exec(number.replace(/\.|e.*/gi, ""))?.[0] ?? "";
}
