/** Where things stand in the space-time diagram. Time runs to the right and servers are rows; on a narrow screen time runs down. */
import type { Scale } from "./scale.ts";

export type Point = readonly [x: number, y: number];

/** Measures that the table of servers beside the diagram shares; pixels. */
export const HEAD = 30;
export const ROW = 46;
const TALL_HEIGHT = 380;
export const TALL_HEAD = 34;
/** Room for the names of times, in the tall form. */
const TALL_SIDE = 44;
const MARGIN = 14;

export type Geometry = {
  readonly width: number;
  readonly height: number;
  readonly isTall: boolean;
  readonly scale: Scale;
  /** The place of a time at a server. */
  readonly at: (us: number, server: bigint) => Point;
  /** The place along the axis of time, in pixels. */
  readonly along: (us: number) => number;
  /** Where the lane of a server begins and how wide it is, across the axis of time. */
  readonly lane: (server: bigint) => { readonly from: number; readonly size: number };
};

export function geometryOf(scale: Scale, servers: readonly bigint[], { width, isTall }: Pick<Geometry, "width" | "isTall">): Geometry {
  const height = isTall ? TALL_HEIGHT : HEAD + servers.length * ROW + 1;
  const [from, end] = isTall ? [TALL_HEAD, height - MARGIN] : [MARGIN, width - MARGIN];
  const along = (us: number): number => from + scale.at(us) * (end - from);
  const size = isTall ? (width - TALL_SIDE) / servers.length : ROW;
  const lane = (server: bigint) => ({ from: (isTall ? TALL_SIDE : HEAD) + servers.indexOf(server) * size, size });
  return {
    width,
    height,
    isTall,
    scale,
    along,
    lane,
    at: (us, server) => {
      const across = lane(server).from + size / 2;
      return isTall ? [across, along(us)] : [along(us), across];
    },
  };
}

/** The point on the way from `a` to `b`; 0 is `a`, 1 is `b`. */
export function onWay([ax, ay]: Point, [bx, by]: Point, share: number): Point {
  return [ax + (bx - ax) * share, ay + (by - ay) * share];
}
