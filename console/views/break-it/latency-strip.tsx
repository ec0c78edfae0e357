/** Plots each write's latency on a logarithmic scale, with the gaps and the moments of the faults. */
import type { JSX } from "preact";
import type { Cost } from "../../../src/api/gen/trial_pb.ts";
import { MICROS_A_MILLI } from "../../../src/base/time.ts";
import { duration } from "../../parts/format.ts";
import { useWidth } from "../../parts/use-width.ts";
import { endMsOf, type Gap, gapsOf, type Latencies, PIECE_MS, SHOWN_PIECES } from "./latencies.ts";

const HEIGHT = 118;
const TOP = 20;
const BOTTOM = HEIGHT - 4;
/** The scale, in microseconds. */
const LOW_US = 300;
const HIGH_US = 3_000_000;
const GRID_US = [1000, 10_000, 100_000, 1_000_000];
const SPAN_MS = SHOWN_PIECES * PIECE_MS;
/** Room for `waits for 1.2 s`. */
const NAME_WIDTH = 100;
/** Room for `100 ms`, left of the bars. */
const LABEL_WIDTH = 48;

type Props = { readonly latencies: Latencies; readonly costs: readonly Cost[] };

export function LatencyStrip(props: Props): JSX.Element {
  const [ref, width] = useWidth<HTMLDivElement>();
  return (
    <div ref={ref} class="latencies">
      {width > 0 && <Marks {...props} width={width} />}
    </div>
  );
}

function yOf(us: number): number {
  const share = Math.log(Math.min(HIGH_US, Math.max(LOW_US, us)) / LOW_US) / Math.log(HIGH_US / LOW_US);
  return BOTTOM - 2 - share * (BOTTOM - 2 - TOP);
}

function Marks({ latencies, costs, width }: Props & { readonly width: number }): JSX.Element {
  const { slowestUs } = latencies;
  const startMs = endMsOf(latencies) - SPAN_MS;
  const xOf = (ms: number): number => LABEL_WIDTH + Math.max(0, Math.min(1, (ms - startMs) / SPAN_MS)) * (width - LABEL_WIDTH);
  const step = (width - LABEL_WIDTH) / SHOWN_PIECES;
  const missing = SHOWN_PIECES - slowestUs.length;
  const marks = slowestUs.map((us, index) =>
    us === 0 ? "" : `M${(LABEL_WIDTH + (missing + index + 0.5) * step).toFixed(1)} ${BOTTOM}V${yOf(us).toFixed(1)}`,
  );
  const gaps = gapsOf(costs).filter(({ endMs }) => endMs > startMs);
  const hasRoom = (gap: Gap): boolean =>
    !gaps.some((other) => lengthOf(other) > lengthOf(gap) && Math.abs(xOf(other.endMs) - xOf(gap.endMs)) < NAME_WIDTH);
  return (
    <svg width={width} height={HEIGHT} role="img" aria-label="The test client's writes of the last 30 seconds, by how long they took">
      <path class="writes" d={marks.join("")} />
      {gaps.map((gap) => (
        <GapMark key={gap.fromMs} gap={gap} from={xOf(gap.fromMs)} end={xOf(gap.endMs)} width={width} hasName={hasRoom(gap)} />
      ))}
      {GRID_US.map((us) => (
        <g key={us} class="grid">
          <path d={`M0 ${yOf(us).toFixed(1)}H${width}`} />
          <text y={yOf(us) - 3}>{us < 1_000_000 ? `${us / MICROS_A_MILLI} ms` : "1 s"}</text>
        </g>
      ))}
      <path class="ground" d={`M0 ${BOTTOM + 0.5}H${width}`} />
      {costs
        .map(({ atMs }) => Number(atMs))
        .filter((atMs) => atMs > startMs)
        .map((atMs) => (
          <path key={atMs} class="fault" d={`M${xOf(atMs).toFixed(1)} ${TOP - 12}l4 -7h-8z`} />
        ))}
    </svg>
  );
}

type GapProps = { readonly gap: Gap; readonly from: number; readonly end: number; readonly width: number; readonly hasName: boolean };

const lengthOf = ({ fromMs, endMs }: Gap): number => endMs - fromMs;

function GapMark({ gap, from, end, width, hasName }: GapProps): JSX.Element {
  const us = lengthOf(gap) * MICROS_A_MILLI;
  const isLate = end + NAME_WIDTH > width;
  return (
    <g class="gap">
      <rect x={from} y={TOP} width={end - from} height={BOTTOM - TOP} />
      <path d={`M${(end - 1.5).toFixed(1)} ${BOTTOM}V${yOf(us).toFixed(1)}`} />
      <text x={isLate ? end - 7 : end + 6} y={Math.max(TOP + 10, yOf(us) + 4)} text-anchor={isLate ? "end" : "start"}>
        {hasName && `${gap.isOpen ? "waits for " : ""}${duration(us)}`}
      </text>
    </g>
  );
}
