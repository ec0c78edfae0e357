/** Turns the measurements into ratios, rankings and tables. Pure. */
import { tableOf } from "../../test/support/page.ts";
import { spread } from "../common/statistics.ts";
import { numberText } from "../common/text.ts";
import type { Size } from "./input.ts";
import type { Turn } from "./measure.ts";

/** The turns of Synod, and those of the other store if there is one. */
export type Sides = readonly (readonly Turn[])[];
export type Result = { readonly name: string } & Partial<Record<Size, Sides>>;

/** The geometric mean that the rows of the server should stay below. */
const MEAN_TARGET = 0.33;
/** For ten times the input. A sort may take n log n, which is 12.5 from 10,000 keys on, and more once they leave the caches. */
const GROWTH_TARGET = 13;
/** The first pattern that fits a row gives the highest ratio that it should have. */
const TARGETS: readonly { readonly rows: RegExp; readonly usual: number; readonly large: number }[] = [
  { rows: /handshake/, usual: 1.4, large: 1.4 },
  { rows: /^command\/bulk\/snapshot-(status|restore)/, usual: Infinity, large: 3 },
  { rows: /^command\/bulk\//, usual: Infinity, large: 1 },
  { rows: /^command\//, usual: Infinity, large: Infinity },
  { rows: /./, usual: 1, large: 1 },
];
const SIZE_NAMES: readonly Size[] = ["usual", "large"];

const costOf = ({ micros, operations }: Turn): number => micros / operations;
const sum = (figures: readonly number[]): number => figures.reduce((total, figure) => total + figure, 0);
const medianCost = (turns: readonly Turn[]): number => spread(turns.map(costOf)).median;
const meanCost = (turns: readonly Turn[]): number =>
  sum(turns.map(({ micros }) => micros)) / sum(turns.map(({ operations }) => operations));
const geometricMean = (figures: readonly number[]): number => Math.exp(sum(figures.map(Math.log)) / figures.length);
const ratioText = (ratio: number): string => ratio.toFixed(ratio < 0.0095 ? 3 : 2);

/** Synod's cost over the other's in each round. */
function ratiosOf([ours = [], theirs = []]: Sides = []): number[] {
  return theirs.map((turn, round) => costOf(ours[round] as Turn) / costOf(turn));
}

/** The median ratio at each size that has one. */
function mediansOf(result: Result): { readonly size: Size; readonly ratio: number }[] {
  return SIZE_NAMES.filter((size) => result[size]?.length === 2).map((size) => ({ size, ratio: spread(ratiosOf(result[size])).median }));
}

const worstRatio = (result: Result): number => Math.max(0, ...mediansOf(result).map(({ ratio }) => ratio));

const ranked = (results: readonly Result[]): Result[] => results.toSorted((a, b) => worstRatio(b) - worstRatio(a));

/** How many times as much the large input costs one side; 0 unless both sizes were measured. */
function growthOf({ usual, large }: Result, side: number): number {
  const [small, big] = [usual?.[side], large?.[side]];
  return small === undefined || big === undefined ? 0 : medianCost(big) / medianCost(small);
}

/** Each row weighs the same, whether it has one size or two. */
function meanOf(results: readonly Result[]): number {
  return geometricMean(results.map((result) => geometricMean(mediansOf(result).map(({ ratio }) => ratio))));
}

function missesTarget(result: Result): boolean {
  const target = TARGETS.find(({ rows }) => rows.test(result.name));
  return mediansOf(result).some(({ size, ratio }) => ratio > (target?.[size] ?? Infinity));
}

const costsText = (sides: Sides = []): string => sides.map((turns) => numberText(medianCost(turns))).join(" / ");

function spreadText(sides: Sides | undefined): string {
  if (sides?.length !== 2) {
    return "";
  }
  const { median, min, max } = spread(ratiosOf(sides));
  return `**${ratioText(median)}**${min === max ? "" : ` (${ratioText(min)} to ${ratioText(max)})`}`;
}

function growthText(result: Result): string {
  const figures = [0, 1].map((side) => growthOf(result, side)).filter((growth) => growth > 0);
  return figures.map((growth) => growth.toFixed(1)).join(" / ");
}

/** One line about one size of a row. The ratio of all rounds together shows work that the median leaves out. */
export function progressLine(name: string, size: Size, sides: Sides): string {
  const [ours = [], theirs] = sides;
  const ratios = theirs && `${spreadText(sides).replaceAll("*", "")}, all rounds ${ratioText(meanCost(ours) / meanCost(theirs))}`;
  return `${name.padEnd(40)}${size.padEnd(6)}${`${costsText(sides)} µs`.padStart(26)}  ${ratios ?? ""}`;
}

/** The rows, the worst ratio first. */
export function rankingTable(results: readonly Result[]): string {
  const cellsOf = (result: Result): string[] => [
    result.name,
    ...SIZE_NAMES.flatMap((size) => [costsText(result[size]), spreadText(result[size])]),
    growthText(result),
  ];
  return tableOf(["row", "usual, µs", "ratio", "large, µs", "ratio", "growth"], ranked(results).map(cellsOf));
}

const isOfServer = ({ name }: Result): boolean => /^(grpc|json)\//.test(name);

/** The geometric mean of each area, of the whole server, and of the other interfaces. */
export function meansTable(results: readonly Result[]): string {
  const areaOf = (result: Result): string => {
    const [via = "", area = ""] = result.name.split("/");
    return isOfServer(result) ? area : via === "command" ? `commands, ${area}` : via;
  };
  const line = (title: string, rows: readonly Result[]): string[] => {
    const worst = rows.reduce((one, other) => (worstRatio(other) > worstRatio(one) ? other : one));
    return [title, `${rows.length}`, `**${ratioText(meanOf(rows))}**`, `${ratioText(worstRatio(worst))}: ${worst.name}`];
  };
  const byArea = (rows: readonly Result[]): string[][] =>
    [...new Set(rows.map(areaOf))].map((area) =>
      line(
        area,
        rows.filter((row) => areaOf(row) === area),
      ),
    );
  const server = results.filter(isOfServer);
  const whole = server.length === 0 ? [] : [line("**the server: all above**", server)];
  const others = results.filter((result) => !isOfServer(result));
  return tableOf(["area", "rows", "geometric mean", "highest ratio"], [...byArea(server), ...whole, ...byArea(others)]);
}

/** Says which targets hold, and ranks the rows that grow too fast. */
export function verdict(results: readonly Result[]): string {
  const server = results.filter(isOfServer);
  const missed = ranked(results.filter(missesTarget));
  const growing = results.filter((result) => growthOf(result, 0) > GROWTH_TARGET).toSorted((a, b) => growthOf(b, 0) - growthOf(a, 0));
  const list = (items: readonly string[]): string => items.join(", ") || "none";
  const mean = meanOf(server);
  const meanLine = `The server's geometric mean is ${ratioText(mean)}, and ${mean > MEAN_TARGET ? "misses" : "meets"} its target of ${MEAN_TARGET}.`;
  return [
    ...(server.length === 0 ? [] : [meanLine]),
    `Above their target: ${list(missed.map((result) => `${result.name} ${ratioText(worstRatio(result))}`))}.`,
    `Growth above ${GROWTH_TARGET}: ${list(growing.map((result) => `${result.name} ${growthText(result)}`))}.`,
  ].join("\n");
}
