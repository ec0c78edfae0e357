/**
 * The space-time diagram: each server is a line, messages go between them, bars are disks at work.
 * The past is drawn strongly, the future faintly. Only the line of the present is drawn anew in each frame.
 */
import type { JSX } from "preact";
import { useMemo } from "preact/hooks";
import { duration } from "../../../parts/format.ts";
import { useWidth } from "../../../parts/use-width.ts";
import { type Geometry, geometryOf, HEAD, onWay, type Point, TALL_HEAD } from "./geometry.ts";
import { type Arrow, type Diagram, type Disk, isSlow, type Mark, type Period } from "./picture.ts";
import type { Scale } from "./scale.ts";
import "./space-time.css";

/** Below this the page is a phone's, and time runs down. */
const TALL_BELOW = 600;
/** A lost message stops this share of a lane short of its receiver. */
const LOST_SHORT = 0.3;
/** The maximum width of a mark's label. */
const LABEL_ROOM = 80;
const LABEL_HEIGHT = 12;
/** The radius of the dot where a message arrives. */
const DOT = 2.6;

type Props = {
  readonly picture: Diagram;
  readonly scale: Scale;
  /** ReplicaIds, in the order of their lines. It is empty while no server answers. */
  readonly servers: readonly bigint[];
  readonly nameOf: (server: bigint) => string;
  readonly periods: readonly Period[];
  /** How far time has come, from 0 to 1. */
  readonly place: number;
};

export function SpaceTime(props: Props): JSX.Element {
  const [ref, width] = useWidth<HTMLDivElement>();
  return (
    <div ref={ref} class="space-time">
      {width > 0 && props.servers.length > 0 && <Drawing {...props} width={width} />}
    </div>
  );
}

function Drawing({ picture, scale, servers, nameOf, periods, place, width }: Props & { readonly width: number }): JSX.Element {
  const geometry = useMemo(() => geometryOf(scale, servers, { width, isTall: innerWidth <= TALL_BELOW }), [scale, servers.join(), width]);
  // The same elements in every frame: they are neither made nor compared again.
  const ground = useMemo(() => <Ground {...{ geometry, picture, servers, nameOf, periods }} />, [geometry, periods]);
  const shapes = useMemo(() => <Shapes {...{ geometry, picture }} />, [geometry]);
  const { height, isTall, along } = geometry;
  const now = along(scale.back(place));
  return (
    <svg
      width={width}
      height={height}
      role="img"
      aria-label="Messages between the servers and their disks, over time. Each step is told below."
    >
      <clipPath id="past">{isTall ? <rect width={width} height={now + DOT} /> : <rect width={now + DOT} height={height} />}</clipPath>
      <clipPath id="below-names">
        <rect y={isTall ? TALL_HEAD - 14 : 0} width={width} height={height} />
      </clipPath>
      {ground}
      <g clip-path="url(#below-names)">
        <g class="future">{shapes}</g>
        <g clip-path="url(#past)">{shapes}</g>
        <Heads {...{ geometry, picture, nowUs: scale.back(place) }} />
      </g>
      <path class="now" d={isTall ? `M0 ${now}H${width}` : `M${now} ${HEAD - 6}V${height}`} />
    </svg>
  );
}

/** Axis, lines of the servers, and idle periods. */
function Ground({
  geometry,
  picture,
  servers,
  nameOf,
  periods,
}: Omit<Props, "place" | "scale"> & { readonly geometry: Geometry }): JSX.Element {
  const { width, height, isTall, scale, along, at, lane } = geometry;
  return (
    <g>
      {periods.map(({ server, kind, fromUs, endUs }) => {
        const { from, size } = lane(server);
        const begin = fromUs <= 0 ? 0 : along(fromUs);
        const length = (endUs < picture.lengthUs ? along(endUs) : Math.max(width, height)) - begin;
        const box = isTall ? { x: from, width: size, y: begin, height: length } : { y: from, height: size, x: begin, width: length };
        return <rect key={`${server} ${kind} ${fromUs}`} class={`band ${kind}`} {...box} />;
      })}
      {scale.ticks.map(({ us, text }) => (
        <g key={us}>
          <path class="tick" d={isTall ? `M0 ${along(us)}H${width}` : `M${along(us)} ${HEAD - 6}V${height}`} />
          <text x={isTall ? 2 : along(us)} y={isTall ? along(us) - 3 : 18} text-anchor={isTall || us === 0 ? "start" : "middle"}>
            {text}
          </text>
        </g>
      ))}
      {servers.map((server) => (
        <g key={server}>
          {!isTall && <path class="tick" d={`M0 ${lane(server).from + 0.5}H${width}`} />}
          {isTall && (
            <text class="name" x={at(0, server)[0]} y="14" text-anchor="middle">
              {nameOf(server)}
            </text>
          )}
          <path class="lane" d={line(at(0, server), at(picture.lengthUs, server))} />
        </g>
      ))}
      {periods
        .filter(({ kind }) => kind === "away")
        .map(({ server, fromUs, endUs }) => (
          <g key={`${server} ${fromUs}`}>
            <path class="lane erased" d={line(at(fromUs, server), at(endUs, server))} />
            <path class="lane away" d={line(at(fromUs, server), at(endUs, server))} />
          </g>
        ))}
      {scale.rests.map(({ fromUs, endUs }) => {
        const [from, end] = [along(fromUs), along(endUs)];
        const [x, y] = isTall ? [width / 2, (from + end) / 2 - LABEL_HEIGHT / 2] : [(from + end) / 2, height / 2];
        return (
          <g key={fromUs}>
            {isTall ? (
              <rect class="rest" y={from} width={width} height={end - from} />
            ) : (
              <rect class="rest" x={from} y={HEAD + 1} width={end - from} height={height} />
            )}
            <text x={x} y={y} text-anchor="middle">
              {duration(endUs - fromUs)}
            </text>
            <text x={x} y={y + 15} text-anchor="middle">
              of waiting
            </text>
          </g>
        );
      })}
    </g>
  );
}

function Shapes({ geometry, picture }: { readonly geometry: Geometry; readonly picture: Diagram }): JSX.Element {
  const { disks, arrows, marks, lengthUs } = picture;
  let isBelow = false;
  return (
    <g>
      {disks.map((disk: Disk) => (
        <path
          key={`${disk.server} ${disk.fromUs}`}
          class={isSlow(disk) ? "disk slow" : "disk"}
          d={line(geometry.at(disk.fromUs, disk.server), geometry.at(Math.min(disk.endUs, lengthUs), disk.server))}
        />
      ))}
      {arrows.map((arrow) => {
        const [from, to] = endsOf(geometry, picture, arrow);
        return (
          <g key={keyOf(arrow)} class={`arrow ${arrow.message} ${arrow.fate}${arrow.isCurrent === true ? " current" : ""}`}>
            <path d={line(from, to)} />
            {arrow.fate === "lost" ? (
              <path class="cross" d={`M${to[0] - 4} ${to[1] - 4}l8 8m0-8l-8 8`} />
            ) : (
              <circle cx={to[0]} cy={to[1]} r={DOT} />
            )}
          </g>
        );
      })}
      {marks.map((mark, index) => {
        isBelow = !isBelow && isClose(geometry, marks[index - 1], mark);
        return <Label key={`${mark.text} ${mark.atUs}`} {...{ geometry, mark, isBelow }} />;
      })}
    </g>
  );
}

/** Whether the names of two marks that follow each other at one server would cover each other. */
function isClose({ along, isTall }: Geometry, before: Mark | undefined, mark: Mark): boolean {
  return before?.server === mark.server && along(mark.atUs) - along(before.atUs) < (isTall ? LABEL_HEIGHT : 2 * LABEL_ROOM);
}

type LabelProps = { readonly geometry: Geometry; readonly mark: Mark; readonly isBelow: boolean };

function Label({ geometry, mark, isBelow }: LabelProps): JSX.Element {
  const [x, y] = geometry.at(mark.atUs, mark.server);
  const { isTall, width } = geometry;
  const isLate = x > width - LABEL_ROOM;
  const beside = isTall ? 11 : 5;
  const above = isTall ? -4 : -7;
  const below = isTall ? 13 : 17;
  return (
    <g class={`mark${mark.isBad === true ? " bad" : ""}${mark.isCurrent === true ? " current" : ""}`}>
      <path d={isTall ? `M${x - 8} ${y}h16` : `M${x} ${y - 11}v22`} />
      <text x={isLate ? x - beside : x + beside} y={y + (isBelow ? below : above)} text-anchor={isLate ? "end" : "start"}>
        {mark.text}
      </text>
    </g>
  );
}

/** The messages that are under way now. */
function Heads({
  geometry,
  picture,
  nowUs,
}: {
  readonly geometry: Geometry;
  readonly picture: Diagram;
  readonly nowUs: number;
}): JSX.Element {
  const flying = picture.arrows.filter(({ fate, leavesUs, arrivesUs }) => fate !== "lost" && leavesUs < nowUs && nowUs < arrivesUs);
  return (
    <g>
      {flying.map((arrow) => {
        const [x, y] = onWay(...endsOf(geometry, picture, arrow), (nowUs - arrow.leavesUs) / (arrow.arrivesUs - arrow.leavesUs));
        return <circle key={keyOf(arrow)} class={`head ${arrow.message}`} cx={x} cy={y} r="4.5" />;
      })}
    </g>
  );
}

/** A lost message stops on its way. If it has no end, it gets the time that others need. */
function endsOf(
  { at, lane }: Geometry,
  { arrows }: Diagram,
  { message, from, to, leavesUs, arrivesUs, fate }: Arrow,
): readonly [Point, Point] {
  const begin = at(leavesUs, from);
  if (fate !== "lost") {
    return [begin, at(arrivesUs, to)];
  }
  const others = arrows.filter((one) => one.message === message && one.fate === "arrived").map((one) => one.arrivesUs - one.leavesUs);
  const wayUs = arrivesUs > leavesUs ? arrivesUs - leavesUs : Math.max(0, ...others);
  const lanes = Math.max(1, Math.abs(lane(to).from - lane(from).from) / lane(to).size);
  return [begin, onWay(begin, at(leavesUs + wayUs, to), 1 - LOST_SHORT / lanes)];
}

function keyOf({ message, from, to, leavesUs, arrivesUs }: Arrow): string {
  return `${message} ${from} ${to} ${leavesUs} ${arrivesUs}`;
}

function line([ax, ay]: Point, [bx, by]: Point): string {
  return `M${ax.toFixed(1)} ${ay.toFixed(1)}L${bx.toFixed(1)} ${by.toFixed(1)}`;
}
