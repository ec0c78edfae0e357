/** Checks of arguments and kinds of errors. Plain JavaScript may pass anything, and a wrong value must never reach the store. */
import { hidePasswords } from "../base/passwords.ts";
import { StoreError, type StoreErrorCode } from "./error.ts";

export { messageOf } from "../base/errors.ts";

/** The error for an argument that is not what `expected` describes. */
export function invalid(name: string, value: unknown, expected: string): StoreError {
  return new StoreError(`${name} is ${describe(value)}; expected ${expected}`, { code: "invalid-argument" });
}

function describe(value: unknown): string {
  if (typeof value === "string") {
    return `'${hidePasswords(value)}'`;
  }
  return Object(value) === value ? `of type ${typeof value}` : String(value);
}

/** Returns `value`, which must be undefined or a whole number of at least `min`. */
export function checkWhole<T extends number | undefined>(name: string, value: T, min: number): T {
  if (value !== undefined && !(Number.isSafeInteger(value) && value >= min)) {
    throw invalid(name, value, `a whole number of at least ${min}`);
  }
  return value;
}

/** Whether `error` is a `StoreError` with one of these codes. */
export function hasCode(error: unknown, ...codes: readonly StoreErrorCode[]): boolean {
  return error instanceof StoreError && codes.includes(error.code);
}

/** Whether another server, or the same one later, may do better. */
export function isPassing(error: unknown): boolean {
  return hasCode(error, "connection", "unavailable", "timeout", "busy") && !isRefusedByAll(error);
}

/** Whether the handshake with every server was refused. Only a client with the option `endsIfRefused` reports that. */
export function isRefusedByAll(error: unknown): boolean {
  return error instanceof StoreError && Object(error.cause).isByAll === true;
}

/** Also for Node's own promises, which are not `instanceof Promise` under Jest. */
export function isPromise(value: unknown): value is Promise<unknown> {
  return Object.prototype.toString.call(value) === "[object Promise]";
}
