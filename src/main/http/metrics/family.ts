/** A metric with its values as they are when somebody asks: nothing is counted here. Types, and short ways to make one. */
import type { Durations } from "../../../core/server/meters/durations.ts";

export type Labels = Readonly<Record<string, string>>;
/** `boundsUs` has the upper bound of each bucket, if they are not those of `Durations`. */
type Times = Pick<Durations, "buckets" | "totalUs"> & { readonly boundsUs?: readonly number[] };
export type Sample = { readonly labels: Labels; readonly value: number | Times };

export type FamilyType = "counter" | "gauge" | "histogram";

export type Family = {
  readonly name: string;
  readonly type: FamilyType;
  /** For people. */
  readonly help: string;
  readonly samples: readonly Sample[];
};

type Make = (name: string, help: string, value: number | Durations | boolean | readonly Sample[]) => Family;

function maker(type: FamilyType): Make {
  return (name, help, value) => {
    const samples = Array.isArray(value) ? value : [{ labels: {}, value: typeof value === "boolean" ? Number(value) : value }];
    return { name, type, help, samples };
  };
}

export const counter = maker("counter");
export const gauge = maker("gauge");
export const histogram = maker("histogram");
