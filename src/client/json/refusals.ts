/** The errors of `json()`. They name a field and its kind, but never its value, which may be a secret. */
import { classOf, type Difference, isObject, isPlainArray, isPlainObject, isScalar, namesIn, type Path } from "./compare.ts";

const PATH_LENGTH_MAX = 200;
const REPLACE = "To replace the whole value, use put; in a transaction, delete the key before that";
const REMEDIES: Readonly<Record<string, string>> = {
  "a Date": "store it as a string or a number, or use a schema that revives it, such as z.coerce.date()",
  "a Promise": "await it",
  "a bigint": "use a number, or a schema that revives it, such as z.coerce.bigint()",
  undefined: "use null",
};

/** For a value that would not read back as it was given. */
export function changed({ path, given, read }: Difference): TypeError {
  const [was, becomes] = [kindOf(given), kindOf(read)];
  const fate = read === undefined ? "be lost" : `read back as ${becomes === was ? becomes.replace(/^an? /, "another ") : becomes}`;
  return new TypeError(`${nameOf(path)} is ${was}, and would ${fate}; ${remedyFor(given, read)}`);
}

/** For a value that `JSON.stringify` does not take. */
export function formless(value: unknown): TypeError {
  return new TypeError(`it is ${kindOf(value)}, for which JSON has no form; ${remedyFor(value, undefined)}`);
}

export function circular(path: Path): TypeError {
  return new TypeError(`${nameOf(path)} is a cycle, for which JSON has no form; store an id in its place`);
}

/** For a change of `whole` that would take with it a part which the reader did not get as it is stored. */
export function unseen(whole: Path, { path, given, read }: Difference): TypeError {
  const fate = JSON.isRawJSON(given) ? "round" : read === undefined ? "erase" : "rewrite";
  const remedy = {
    round: "store such a number as a string",
    erase: "use a schema that shows it, such as z.looseObject",
    rewrite: "use a schema that reads it as it is stored",
  }[fate];
  return new TypeError(`the change of ${nameOf(whole)} would ${fate} ${nameOf(path)}; ${remedy}. ${REPLACE}`);
}

/** For a field that the program has removed, but that the schema makes from a stored one of another name. */
export function surviving(path: Path): TypeError {
  return new TypeError(
    `${nameOf(path)} cannot be removed, because it is stored under another name; use a schema that keeps names. ${REPLACE}`,
  );
}

/** Such as `items[2].at`. */
export function nameOf(path: Path): string {
  let name = "";
  for (let at = path; at !== undefined; at = at.parent) {
    const isWord = typeof at.step === "string" && /^[\p{L}_$][\p{L}\d_$]*$/u.test(at.step);
    name = (isWord ? `.${at.step}` : `[${JSON.stringify(at.step)}]`) + name;
  }
  name = name.replace(/^\./, "") || "it";
  return name.length > PATH_LENGTH_MAX ? `${name.slice(0, PATH_LENGTH_MAX).toWellFormed()}…` : name;
}

function kindOf(value: unknown): string {
  if (value === undefined || value === null || (typeof value === "number" && !Number.isFinite(value))) {
    return String(value);
  }
  const noun = isPlainArray(value) ? "array" : isObject(value) && !isPlainObject(value) ? classOf(value) : typeof value;
  return `${/^[aeio]/i.test(noun) ? "an" : "a"} ${noun}`;
}

function remedyFor(given: unknown, read: unknown): string {
  if (isPlainArray(given) && namesIn(given).length > 0) {
    return "JSON keeps only its elements, so put its named fields into an object, or drop them with [...array]";
  }
  const isData = isScalar(given) || ((isPlainObject(given) || isPlainArray(given)) && !("toJSON" in given));
  if (isData) {
    return read === undefined
      ? "add the field to the schema, or use one that keeps unknown fields, such as z.looseObject"
      : "use a schema that leaves it as it is, and convert it outside the schema";
  }
  const isRevived = isObject(read) && kindOf(read) === kindOf(given) && !isPlainObject(read);
  if (isRevived) {
    return "its toJSON must give all that it holds, and the schema must revive that";
  }
  return REMEDIES[kindOf(given)] ?? "store plain objects, arrays, strings, finite numbers, booleans or null";
}
