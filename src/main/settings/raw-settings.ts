/** Settings as they were written, each with its origin, and the error for a wrong one. It must never check a value. */
import { hidePasswords } from "../../base/passwords.ts";

/** The sources of settings, the strongest first. The options of an embedded server count as its argument. */
export const LAYERS = ["flag", "argument", "environment", "file", "default"] as const;

/** One of `LAYERS`. */
export type Layer = (typeof LAYERS)[number];

/** The place that a value came from. */
export type Origin = {
  readonly layer: Layer;
  /** For error messages: `--fail-rate`, `argument 1:30`, `SYNOD_FAIL_RATE`, `synod.conf 3:1`. */
  readonly where: string;
  /** For hints: what stands before a value there, where that is not Synod's own form. `data-dir: ` in etcd's file, for example. */
  readonly prefix?: string;
};

/** A value as written, not yet checked. */
export type RawValue = { readonly value: string | number; readonly isQuoted: boolean; readonly origin: Origin };

/** The values that one layer gives, by the name of their setting. */
export type RawSettings = ReadonlyMap<string, readonly RawValue[]>;

/** The values that win among `layers`, of which the first is the strongest. */
export function merge(layers: readonly RawSettings[]): RawSettings {
  return new Map(layers.toReversed().flatMap((layer) => [...layer]));
}

/** How to give the setting `name` a value in the source of `origin`. `value` is written as in the text format. */
export function spelled(name: string, value: string | number, origin: Origin | undefined): string {
  const isBare = origin?.layer === "flag" || origin?.layer === "environment";
  const prefix = origin?.prefix ?? (isBare ? `${origin.where}=` : undefined);
  return prefix === undefined ? `${name}:${value}` : prefix + String(value).replaceAll("'", prefix.startsWith('"') ? '"' : "");
}

/** A setting is wrong. The message names it and says what is allowed. */
export class SettingError extends Error {
  override readonly name = "SettingError";
  /** A correction, which the command line prints after "try:". */
  readonly hint: string | undefined;
  /** The single mistakes, if this error lists several. */
  readonly parts: readonly SettingError[] | undefined;

  constructor(message: string, hint?: string, parts?: readonly SettingError[]) {
    super(hidePasswords(message));
    this.hint = hint && hidePasswords(hint);
    this.parts = parts;
  }
}

/** Throws one error that names each mistake with its correction, unless there are none. */
export function throwAll(errors: readonly SettingError[]): void {
  const parts = errors.flatMap((error) => error.parts ?? error);
  const lines = parts.map(
    ({ message, hint }) => `\n- ${message}${hint === undefined ? "" : `\n  try: ${hint.replaceAll("\n", "\n       ")}`}`,
  );
  if (parts.length > 0) {
    throw parts.length === 1 ? parts[0] : new SettingError(`${parts.length} settings are refused:${lines.join("")}`, undefined, parts);
  }
}

/** Runs every step, so that an operator learns of all mistakes at once. Returns their results. */
export function checkAll<Result>(steps: ReadonlyArray<() => Result>): readonly Result[] {
  const results: Result[] = [];
  const errors: SettingError[] = [];
  for (const step of steps) {
    try {
      results.push(step());
    } catch (error) {
      if (!(error instanceof SettingError)) {
        throw error;
      }
      errors.push(error);
    }
  }
  throwAll(errors);
  return results;
}
