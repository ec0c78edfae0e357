/** Settings while they are translated from etcd's flags. A translated value must never replace one from a stronger source. */
import { checkOverride } from "../../closing.ts";
import { LAYERS, type Origin, type RawSettings, type RawValue } from "../../raw-settings.ts";
import type { Given, Value } from "./given.ts";

/** The origin of a value that etcd assumes if its flag is missing. */
export const ETCD_DEFAULT: Origin = { layer: "default", where: "etcd's default" };

/** Starts from Synod's own settings, and adds the translated ones. */
export class Translation {
  readonly given: Given;
  readonly settings: Map<string, readonly RawValue[]>;
  /** Sentences for the log about values that have no effect. */
  readonly notes: string[] = [];

  constructor(given: Given, own: RawSettings) {
    this.given = given;
    this.settings = new Map(own);
  }

  /** The value of `flag`, or else `usual`. */
  valueOr(flag: string, usual: string): Value {
    return this.given.get(flag) ?? { text: usual, origin: ETCD_DEFAULT };
  }

  /** Within one layer Synod's own name wins, so SYNOD_DATA_DIR beats ETCD_DATA_DIR. */
  set(setting: string, ...values: readonly Value[]): void {
    const translated = values.map(({ text, origin }) => ({ value: text, isQuoted: true, origin }));
    const [[first], own] = [translated, this.settings.get(setting)?.[0]];
    if (first === undefined) {
      return;
    }
    const { where, layer } = first.origin;
    if (own === undefined || own.origin.where === where || LAYERS.indexOf(layer) < LAYERS.indexOf(own.origin.layer)) {
      checkOverride(setting, own, first);
      this.settings.set(setting, translated);
    } else {
      checkOverride(setting, first, own);
    }
  }

  /** Notes that `values`, if there are any, have no effect. */
  ignore(values: readonly Value[], reason: string): void {
    if (values.length > 0) {
      this.notes.push(`Ignored, ${reason}: ${values.map(({ origin }) => origin.where).join(", ")}.`);
    }
  }
}
