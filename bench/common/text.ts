/** How the benchmarks print figures and the names of systems. */

export type Named = { readonly name: string; readonly version: string; readonly node?: { readonly version: string } };

/** A figure with three significant digits, or two below 1. */
export function numberText(value: number): string {
  return value >= 1000 ? Number(value.toPrecision(3)).toLocaleString("en-US") : String(Number(value.toPrecision(value < 1 ? 2 : 3)));
}

/** When two commits of Synod are compared, each is named by its commit. */
export const fullName = ({ name, version }: Named): string => (name === version ? name : `${name} ${version}`);
