/** The soak's samples as a table and as a chart. Pure. */
import { tableOf } from "../../test/support/page.ts";
import { escaped, ratioText, STYLE } from "../common/chart.ts";
import { spread } from "../common/statistics.ts";
import { numberText } from "../common/text.ts";

/** Memory and disk are those of the largest server. CPU time is that of all servers since the load began. */
export type Sample = { readonly minute: number; readonly residentMiB: number; readonly diskMiB: number; readonly cpuSeconds: number };
export type Series = { readonly name: string; readonly samples: readonly Sample[] };

const QUARTERS = [0, 1, 2, 3];

const lastOf = ({ samples }: Series): Sample => samples.at(-1) as Sample;

/** Ratios are the first series' figure over the last one's. */
export function soakTable(all: readonly Series[]): string {
  const minutes = lastOf(all[0] as Series).minute;
  const line = (title: string, figureOf: (series: Series) => number): string[] => {
    const figures = all.map(figureOf);
    return [title, figures.map(numberText).join(" / "), `**${ratioText((figures[0] ?? 0) / (figures.at(-1) ?? 0))}**`];
  };
  const memory = QUARTERS.map((quarter) => {
    const [from, end] = [(quarter * minutes) / QUARTERS.length, ((quarter + 1) * minutes) / QUARTERS.length];
    const isIn = ({ minute }: Sample): boolean => minute > from && minute <= end;
    const title = `median memory in minutes ${numberText(from)} to ${numberText(end)}, MiB`;
    return line(title, ({ samples }) => spread(samples.filter(isIn).map(({ residentMiB }) => residentMiB)).median);
  });
  const most = (figure: keyof Sample) => (series: Series) => Math.max(...series.samples.map((sample) => sample[figure]));
  return tableOf(
    ["", all.map(({ name }) => name).join(" / "), "ratio"],
    [
      ...memory,
      line("most memory, MiB", most("residentMiB")),
      line("most disk, MiB", most("diskMiB")),
      line("CPU time, s", most("cpuSeconds")),
    ],
  );
}

const [WIDTH, HEIGHT] = [940, 320];
const PANEL = { width: 390, height: 210, top: 70 };
const GRID = [0, 1, 2, 3, 4];
/** Each can be seen on a light and on a dark page. */
const COLOURS = ["#3b82d6", "#e0762f", "#8b949e"];

function panel(all: readonly Series[], figure: "residentMiB" | "diskMiB", title: string, left: number): string[] {
  const minutes = lastOf(all[0] as Series).minute;
  const most = 20 * Math.ceil(Math.max(...all.flatMap(({ samples }) => samples.map((sample) => sample[figure]))) / 20);
  const x = (share: number): string => (left + share * PANEL.width).toFixed(1);
  const y = (share: number): string => (PANEL.top + (1 - share) * PANEL.height).toFixed(1);
  const grid = GRID.map((at) => at / (GRID.length - 1)).flatMap((share) => [
    `<line class="grid" x1="${x(0)}" x2="${x(1)}" y1="${y(share)}" y2="${y(share)}"/>`,
    `<text class="note" text-anchor="end" dx="-6" dy="4" x="${x(0)}" y="${y(share)}">${most * share}</text>`,
    `<text class="note" text-anchor="middle" dy="20" x="${x(share)}" y="${y(0)}">${numberText(minutes * share)} min</text>`,
  ]);
  const lines = all.map(({ samples }, at) => {
    const points = samples.map((sample) => `${x(sample.minute / minutes)},${y(sample[figure] / most)}`);
    return `<polyline fill="none" stroke-width="2" stroke="${COLOURS[at]}" points="${points.join(" ")}"/>`;
  });
  return [`<text x="${left}" y="${PANEL.top - 12}">${title}</text>`, ...grid, ...lines];
}

export function soakChart(all: readonly Series[]): string {
  const names = all.map(({ name }, at) => `<tspan style="fill: ${COLOURS[at]}">${escaped(name)}</tspan>`);
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${WIDTH} ${HEIGHT}" width="${WIDTH}" height="${HEIGHT}" role="img">`,
    `<title>Memory and disk of a small store over time</title><style>${STYLE}\n</style>`,
    `<rect class="page" x="0.5" y="0.5" width="${WIDTH - 1}" height="${HEIGHT - 1}" rx="6"/>`,
    `<text class="title" x="16" y="28">The largest server of ${names.join(" and ")}</text>`,
    ...panel(all, "residentMiB", "Resident memory, MiB", 50),
    ...panel(all, "diskMiB", "Data directory, MiB", 510),
    "</svg>",
  ].join("\n");
}
