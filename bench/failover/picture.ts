/**
 * Draws a run as an SVG: a lane for each server, a bar for each write, time from left to right. It brings its own background, so that it
 * reads on light and dark pages, and must never need a script or a font of its own.
 */
import { headline, type Run, summarize, type Write } from "./summary.ts";

const WIDTH = 960;
const LEFT = 104;
const RIGHT = 932;
/** The first lane's upper edge, and how far the lanes are apart. */
const TOP = 112;
const LANE = 58;
/** A lane's base line, below its upper edge, and the height of the slowest write above it. */
const BASE = 42;
const BAR = 38;
const BAR_MIN = 1.5;

const STYLE = `
  text { font: 13px system-ui, -apple-system, "Segoe UI", Roboto, "Helvetica Neue", Arial, sans-serif; fill: #8b9bb4 }
  .title { font-size: 25px; font-weight: 650; fill: #f2f6fc }
  .name { fill: #c6d2e4 }
  .note { font-size: 11.5px }
  .coordinator { fill: #5cc8ff } .killed { fill: #ff7b72 } .back { fill: #7ee2a8 }
  path, line { fill: none; stroke-linecap: round }
  .life { stroke: #33435c; stroke-width: 2 } .lead { stroke: #5cc8ff; stroke-width: 3 }
  .gone { stroke: #33435c; stroke-width: 1.5; stroke-dasharray: 1 6 }
  .write { stroke: url(#heat); stroke-width: 2.4 } .error { stroke: #ff7b72; stroke-width: 2.4 }
  .kill { stroke: #ff7b72; stroke-width: 1.5; stroke-dasharray: 5 5; opacity: .75 } .cross { stroke: #ff7b72; stroke-width: 3 }
  .grid { stroke: #1f2b3f; stroke-width: 1 } .scale { stroke: #8b9bb4; stroke-width: 2.4 }`;

/** The whole file. */
export function draw(run: Run): string {
  const summary = summarize(run);
  const x = (ms: number): number => round(LEFT + (Math.min(ms, run.lastsMs) / run.lastsMs) * (RIGHT - LEFT));
  const bottom = TOP + run.servers * LANE;
  const lanes = Array.from({ length: run.servers }, (_, index) => lane(run, { number: index + 1, x, ...summary }));
  const killX = x(run.killedAtMs);
  const title = headline(summary);
  return `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${WIDTH} ${bottom + 44}" width="${WIDTH}" height="${bottom + 44}" role="img" aria-label="${title}">
<style>${STYLE}
</style>
<defs><linearGradient id="heat" gradientUnits="userSpaceOnUse" x1="0" y1="${BASE}" x2="0" y2="${BASE - BAR}">
  <stop offset="0" stop-color="#3f8cff"/><stop offset=".45" stop-color="#8f7bff"/><stop offset="1" stop-color="#ffb454"/>
</linearGradient></defs>
<rect width="100%" height="100%" rx="14" fill="#0e1624"/>
<text x="28" y="44" class="title">${title}</text>
<text x="28" y="68">${subtitle(run)}</text>
${axis(run.lastsMs, x, bottom)}
<line class="kill" x1="${killX}" y1="${TOP - 6}" x2="${killX}" y2="${bottom}"/>
<text x="${killX}" y="${TOP - 13}" text-anchor="middle" class="killed">kill -9</text>
${lanes.join("\n")}
${scale(summary.slowestMs, bottom)}
</svg>
`;
}

function subtitle({ servers, writes, lastsMs, lost }: Run): string {
  const rate = Math.round(writes.length / (lastsMs / 1000));
  const kept = lost === 0 ? "Every acknowledged write was read back." : `${lost} acknowledged writes were lost.`;
  return `${servers} servers, ${rate} writes a second through all of them. The coordinator is killed, another takes over. ${kept}`;
}

type Lane = { readonly number: number; readonly x: (ms: number) => number; readonly slowestMs: number; readonly takenOverAtMs: number };

/** One server: its life from left to right, and the writes that it answered. */
function lane(run: Run, { number, x, slowestMs, takenOverAtMs }: Lane): string {
  const bars = (isDone: boolean): string =>
    run.writes
      .filter((write) => write.server === number && write.isDone === isDone)
      .map((write) => bar(write, x, slowestMs))
      .join("");
  const errors = bars(false);
  return `<g transform="translate(0 ${TOP + (number - 1) * LANE})">
<text x="28" y="${BASE + 4}" class="name">server ${number}</text>
${life(run, number, { x, takenOverAtMs })}
<path class="write" d="${bars(true)}"/>${errors === "" ? "" : `<path class="error" d="${errors}"/>`}
</g>`;
}

function bar({ startedMs, tookMs }: Write, x: (ms: number) => number, slowestMs: number): string {
  return `M${x(startedMs)} ${BASE - 4}v-${round(Math.max(BAR_MIN, (tookMs / slowestMs) * (BAR - 4)))}`;
}

function life(run: Run, number: number, { x, takenOverAtMs }: Pick<Lane, "x" | "takenOverAtMs">): string {
  const line = (name: string, fromMs: number, toMs: number): string =>
    `<line class="${name}" x1="${x(fromMs)}" y1="${BASE}" x2="${x(toMs)}" y2="${BASE}"/>`;
  const note = (name: string, ms: number, text: string): string => {
    const isLate = ms > run.lastsMs * 0.8; // no room to the right
    return `<text class="note ${name}" x="${isLate ? RIGHT : x(ms)}" y="${BASE + 14}"${isLate ? ' text-anchor="end"' : ""}>${text}</text>`;
  };
  if (number === run.first) {
    const at = x(run.killedAtMs);
    return [
      line("lead", 0, run.killedAtMs),
      line("gone", run.killedAtMs, run.returnedAtMs),
      line("life", run.returnedAtMs, run.lastsMs),
      `<path class="cross" d="M${at - 5} ${BASE - 5}l10 10m0 -10l-10 10"/>`,
      note("coordinator", 0, "coordinator"),
      note("back", run.returnedAtMs, "started again, caught up"),
    ].join("");
  }
  return number === run.second
    ? line("life", 0, takenOverAtMs) + line("lead", takenOverAtMs, run.lastsMs) + note("coordinator", takenOverAtMs, "new coordinator")
    : line("life", 0, run.lastsMs);
}

function axis(lastsMs: number, x: (ms: number) => number, bottom: number): string {
  const seconds = Array.from({ length: Math.floor(lastsMs / 1000) + 1 }, (_, second) => second);
  return seconds
    .map(
      (second) =>
        `<line class="grid" x1="${x(second * 1000)}" y1="${TOP}" x2="${x(second * 1000)}" y2="${bottom}"/>` +
        `<text class="note" x="${x(second * 1000)}" y="${bottom + 22}" text-anchor="middle">${second} s</text>`,
    )
    .join("\n");
}

/** Draws the scale: the height of a round number of milliseconds. */
function scale(slowestMs: number, bottom: number): string {
  const power = 10 ** Math.floor(Math.log10(slowestMs));
  const ms = [5, 2, 1].map((digit) => digit * power).find((one) => one <= slowestMs) ?? power;
  return `<path class="scale" d="M32 ${bottom + 24}v-${round((ms / slowestMs) * (BAR - 4))}"/><text class="note" x="40" y="${bottom + 22}">${ms} ms</text>`;
}

function round(value: number): number {
  return Math.round(value * 10) / 10;
}
