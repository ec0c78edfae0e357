/**
 * A strip of the last two minutes: one or two lines, and what interrupted them. Plain SVG: two lines of 480 points need no library, and take
 * their colours from the page.
 */
import type { JSX } from "preact";
import { duration } from "../../../parts/format.ts";
import { useWidth } from "../../../parts/use-width.ts";
import { lengthOf, type Period, SHOWN_MS, SHOWN_PIECES } from "./series.ts";

const HEIGHT = 84;
/** Room for the names of gaps above the lines, or of times below them. */
const ROOM = 18;
/** A gap of milliseconds in two minutes has no width; it is drawn as wide as this. */
const GAP_WIDTH_MIN = 3;
/** A wider one is drawn as an area, not as a line. */
const GAP_WIDTH_LINE = 8;
/** About the width of one letter of a gap's name. */
const LETTER = 7;
const MINUTE_S = 60;
/** A line joins values that are up to two seconds apart. */
const BRIDGED_PIECES = 8;

export type Line = ReadonlyArray<number | undefined>;

type Props = {
  readonly label: string;
  /** The first is the strong one. */
  readonly lines: readonly Line[];
  /** The label of a value on the vertical axis. */
  readonly nameOf: (value: number) => string;
  readonly endMs: number;
  readonly pauses: readonly Period[];
  /** Whether gaps are named in this strip; the other one names the times. */
  readonly namesGaps: boolean;
};

export function Strip(props: Props): JSX.Element {
  const [ref, width] = useWidth<HTMLDivElement>();
  return <div ref={ref}>{width > 0 && <Lines {...props} width={width} />}</div>;
}

function Lines({ label, lines, nameOf, endMs, pauses, namesGaps, width }: Props & { readonly width: number }): JSX.Element {
  const xOf = (ms: number): number => ((ms - endMs) / SHOWN_MS + 1) * width;
  const [top, bottom] = namesGaps ? [ROOM, HEIGHT] : [0, HEIGHT - ROOM];
  const named = namesGaps ? namedOf(pauses, xOf, width) : new Map<Period, Name>();
  const highest = Math.max(0, ...lines.flatMap((line) => line.map((value) => value ?? 0)));
  const most = roundUp(Math.max(1, highest));
  const yOf = (value: number): number => bottom - 1 - (value / most) * (bottom - top - 2);
  return (
    <svg class="lines" width={width} height={HEIGHT} role="img" aria-label={`${label}, the last two minutes`}>
      <path class="ground" d={`M0 ${bottom - 0.5}H${width}`} />
      <path class="ground half" d={`M0 ${yOf(most / 2)}H${width}`} />
      {highest > 0 && (
        <text class="height" x="-10" y={yOf(most / 2) + 4} text-anchor="end">
          {nameOf(most / 2)}
        </text>
      )}
      {pauses.map((pause) => (
        <Gap key={pause.fromMs} {...placeOf(pause, xOf, width)} top={top} bottom={bottom} name={named.get(pause)} />
      ))}
      {lines.map((line, index) => (
        <path key={index} class={index === 0 ? "line" : "line faint"} d={pathOf(line, width / SHOWN_PIECES, yOf)} />
      ))}
      {!namesGaps && <Times width={width} seconds={SHOWN_MS / 1000} />}
    </svg>
  );
}

type Name = { readonly text: string; readonly x: number; readonly end: number };
type Place = { readonly x: number; readonly size: number };

/** Where a gap is drawn: never outside, and never too narrow to be seen. */
function placeOf({ fromMs, endMs }: Period, xOf: (ms: number) => number, width: number): Place {
  const x = Math.max(0, Math.min(xOf(fromMs), width - GAP_WIDTH_MIN));
  return { x, size: Math.max(GAP_WIDTH_MIN, Math.min(xOf(endMs), width) - x) };
}

/** The labels that fit, first those of the longest. They say "seen", because a server forgets its writes when it ends. */
function namedOf(pauses: readonly Period[], xOf: (ms: number) => number, width: number): ReadonlyMap<Period, Name> {
  const names = new Map<Period, Name>();
  for (const pause of pauses.toSorted((a, b) => lengthOf(b) - lengthOf(a))) {
    const text = `no write seen for at least ${duration(lengthOf(pause) * 1000)}`;
    const x = Math.min(placeOf(pause, xOf, width).x, width - text.length * LETTER);
    const end = x + text.length * LETTER;
    if ([...names.values()].every((other) => end + LETTER <= other.x || other.end + LETTER <= x)) {
      names.set(pause, { text, x, end });
    }
  }
  return names;
}

type GapProps = Place & { readonly top: number; readonly bottom: number; readonly name: Name | undefined };

function Gap({ x, size, top, bottom, name }: GapProps): JSX.Element {
  return (
    <g class="gap">
      <rect class={size > GAP_WIDTH_LINE ? "wide" : ""} x={x} y={top} width={size} height={bottom - top} />
      {name !== undefined && (
        <text x={name.x} y={ROOM - 5}>
          {name.text}
        </text>
      )}
    </g>
  );
}

function Times({ width, seconds }: { readonly width: number; readonly seconds: number }): JSX.Element {
  return (
    <g>
      {[0.25, 0.5, 0.75].map((share) => {
        const ago = seconds * (1 - share);
        return (
          <text key={share} x={width * share} y={HEIGHT - 3} text-anchor="middle">
            {ago >= MINUTE_S ? `${ago / MINUTE_S} min` : `${ago} s`} ago
          </text>
        );
      })}
    </g>
  );
}

/** Interrupted where there is no value for a while. A value that stands alone is a dot. */
function pathOf(line: Line, step: number, yOf: (value: number) => number): string {
  let path = "";
  let last = Number.NEGATIVE_INFINITY;
  line.forEach((value, index) => {
    if (value !== undefined) {
      const place = `${((index + 0.5) * step).toFixed(1)} ${yOf(value).toFixed(1)}`;
      path += index - last <= BRIDGED_PIECES ? `L${place}` : `M${place}h0.5`;
      last = index;
    }
  });
  return path;
}

/** 1, 2, 4 or 8 of a power of ten: its half is a round number, too. */
function roundUp(value: number): number {
  const power = 10 ** Math.floor(Math.log10(value));
  return ([1, 2, 4, 8, 10].find((factor) => factor * power >= value) ?? 10) * power;
}
