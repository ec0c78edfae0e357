/**
 * Draws ratios as an SVG: one bar a row on a logarithmic scale, 1x in the middle, so that half as fast is as long as twice as fast. It brings
 * its own background, since a page may be light or dark. Pure.
 */
import type { Spread } from "./statistics.ts";

export type Bar = {
  readonly name: string;
  readonly ratio: Spread;
  /** The range of ratios of systems measured against themselves. A ratio within it is noise. */
  readonly noChange?: Spread;
  /** The ratio of a second contender, drawn as a dot. */
  readonly second?: number;
};

const WIDTH = 940;
const NAME_WIDTH = 350;
const RATIO_WIDTH = 120;
const ROW_HEIGHT = 24;
const TOP = 92;
const BOTTOM = 34;
const MARKS = [1, 2, 5, 10, 20, 50, 100];
const CLOSE_MARKS = [1, 1.25, 1.5, 2, 3];
const NOTE = "The longer a bar, the larger the difference; thin lines span all rounds.";
const MIDDLE = (NAME_WIDTH + WIDTH - RATIO_WIDTH) / 2;
const HALF = (WIDTH - RATIO_WIDTH - NAME_WIDTH) / 2 - 10;

export const STYLE = `
  text { font: 13px system-ui, -apple-system, "Segoe UI", Helvetica, Arial, sans-serif; fill: #1f2328 }
  .title { font-size: 16px; font-weight: 600 }
  .note { font-size: 12px; fill: #59636e }
  .page { fill: #ffffff; stroke: #d1d9e0 }
  .grid { stroke: #e3e7eb }
  .middle, .whisker { stroke: #1f2328 }
  .dot { fill: #ffffff; stroke: #1f2328 }
  .better { fill: #3b82d6 }
  .worse { fill: #e0762f }
  .band { fill: #8b949e; opacity: 0.3 }
  @media (prefers-color-scheme: dark) {
    text { fill: #e6edf3 }
    .note { fill: #9198a1 }
    .page { fill: #0d1117; stroke: #3d444d }
    .grid { stroke: #262c36 }
    .middle, .whisker { stroke: #e6edf3 }
  }`;

/** "13x", "2.6x", "1.04x", "0.35x". */
export function ratioText(ratio: number): string {
  return `${ratio.toFixed(ratio >= 10 ? 0 : ratio >= 2 ? 1 : 2)}x`;
}

export const escaped = (text: string): string => text.replaceAll("&", "&amp;").replaceAll("<", "&lt;");

/** `worse` and `better` name the two sides of the middle. */
export function drawChart(title: string, sides: { readonly worse: string; readonly better: string }, bars: readonly Bar[]): string {
  const largest = Math.max(
    2,
    ...bars.flatMap(({ ratio, noChange = ratio }) => [ratio, noChange].flatMap(({ min, max }) => [max, 1 / min])),
    ...bars.flatMap(({ second = 1 }) => [second, 1 / second]),
  );
  const x = (ratio: number): number => Math.round(10 * (MIDDLE + (HALF * Math.log(ratio)) / Math.log(largest))) / 10;
  const height = TOP + bars.length * ROW_HEIGHT + BOTTOM;
  const marks = (largest < 4 ? CLOSE_MARKS : MARKS)
    .filter((mark) => mark <= largest)
    .flatMap((mark) => (mark === 1 ? [1] : [1 / mark, mark]));
  const lines = marks.map((mark) => {
    const label = mark === 1 ? "1x" : `${Number(mark.toFixed(2))}x`;
    return [
      `<line class="${mark === 1 ? "middle" : "grid"}" x1="${x(mark)}" x2="${x(mark)}" y1="${TOP - 4}" y2="${height - BOTTOM + 4}"/>`,
      `<text class="note" text-anchor="middle" x="${x(mark)}" y="${height - 12}">${label}</text>`,
    ].join("");
  });
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${WIDTH} ${height}" width="${WIDTH}" height="${height}" role="img">`,
    `<title>${escaped(title)}</title><style>${STYLE}\n</style>`,
    `<rect class="page" x="0.5" y="0.5" width="${WIDTH - 1}" height="${height - 1}" rx="6"/>`,
    `<text class="title" x="16" y="28">${escaped(title)}</text>`,
    `<text class="note" x="16" y="48">${NOTE}</text>`,
    `<text class="note" text-anchor="end" x="${MIDDLE - 10}" y="${TOP - 14}">← ${escaped(sides.worse)}</text>`,
    `<text class="note" x="${MIDDLE + 10}" y="${TOP - 14}">${escaped(sides.better)} →</text>`,
    ...lines,
    ...bars.map((bar, i) => drawBar(bar, TOP + i * ROW_HEIGHT, x)),
    "</svg>\n",
  ].join("\n");
}

function drawBar({ name, ratio, noChange, second }: Bar, top: number, x: (ratio: number) => number): string {
  const middle = top + ROW_HEIGHT / 2;
  const end = x(ratio.median);
  const box = (from: number, to: number, inset: number): string =>
    `x="${Math.min(from, to)}" width="${Math.abs(to - from).toFixed(1)}" y="${top + inset}" height="${ROW_HEIGHT - 2 * inset}"`;
  const whisker = `M${x(ratio.min)} ${middle - 4}v8m0 -4H${x(ratio.max)}m0 -4v8`;
  return [
    `<text x="16" y="${middle + 4}">${escaped(name)}</text>`,
    noChange === undefined ? "" : `<rect class="band" ${box(x(noChange.min), x(noChange.max), 1)}/>`,
    `<rect class="${ratio.median >= 1 ? "better" : "worse"}" ${box(x(1), end, 5)}/>`,
    `<path class="whisker" fill="none" d="${whisker}"/>`,
    second === undefined ? "" : `<circle class="dot" cx="${x(second)}" cy="${middle}" r="3.5"/>`,
    `<text text-anchor="end" x="${WIDTH - 66}" y="${middle + 4}">${ratioText(ratio.median)}</text>`,
    second === undefined ? "" : `<text class="note" text-anchor="end" x="${WIDTH - 16}" y="${middle + 4}">${ratioText(second)}</text>`,
  ].join("");
}
