/** Maps times to positions in the picture. An election is mostly waiting, so long idle periods are shortened and labelled. */
import type { Picture } from "./picture.ts";

/** An idle period; `fromUs` and `endUs` on the axis of time. */
export type Rest = { readonly fromUs: number; readonly endUs: number };

export type Scale = {
  /** From 0 to 1. */
  readonly at: (us: number) => number;
  /** The time at this place. */
  readonly back: (place: number) => number;
  readonly rests: readonly Rest[];
  /** The times that are named on the axis. */
  readonly ticks: ReadonlyArray<{ readonly us: number; readonly text: string }>;
};

/** An idle period longer than this share of the picture is shortened ... */
const REST_SHARE = 0.25;
/** ... to this. */
const REST_PLACE = 0.1;
/** This share is left unshortened on each side. */
const AIR_SHARE = 0.005;
const TICKS = 5;

export function scaleOf({ kind, lengthUs, arrows, disks, marks, steps }: Picture): Scale {
  const moments = [
    0,
    lengthUs,
    ...arrows.flatMap(({ leavesUs, arrivesUs }) => [leavesUs, arrivesUs]),
    ...disks.flatMap(({ fromUs, endUs }) => [fromUs, endUs]),
    ...[...marks, ...steps].map(({ atUs }) => atUs),
  ]
    .filter((us) => us >= 0 && us <= lengthUs)
    .sort((a, b) => a - b);
  const pairs = moments.slice(1).map((endUs, index) => ({ fromUs: moments[index] ?? 0, endUs }));
  const rests = kind === "write" ? [] : pairs.filter(({ fromUs, endUs }) => endUs - fromUs > lengthUs * REST_SHARE).map(narrower);
  const restUs = rests.reduce((sum, { fromUs, endUs }) => sum + endUs - fromUs, 0);
  const perUs = (1 - rests.length * REST_PLACE) / Math.max(1, lengthUs - restUs);
  const corners: { us: number; place: number }[] = [{ us: 0, place: 0 }];
  for (const { fromUs, endUs } of rests) {
    const last = corners.at(-1) ?? { us: 0, place: 0 };
    const place = last.place + (fromUs - last.us) * perUs;
    corners.push({ us: fromUs, place }, { us: endUs, place: place + REST_PLACE });
  }
  corners.push({ us: lengthUs, place: 1 });
  return {
    at: (us) => between(corners, "us", "place", us),
    back: (place) => between(corners, "place", "us", place),
    rests,
    ticks: ticks(lengthUs, restUs, rests).map((us) => ({ us, text: `${Number((us / 1000).toPrecision(4))} ms` })),
  };
}

function narrower({ fromUs, endUs }: Rest): Rest {
  const air = (endUs - fromUs) * AIR_SHARE;
  return { fromUs: fromUs + air, endUs: endUs - air };
}

type Corner = { readonly us: number; readonly place: number };

function between(corners: readonly Corner[], from: keyof Corner, to: keyof Corner, value: number): number {
  const index = Math.max(
    1,
    corners.findIndex((corner) => corner[from] >= value),
  );
  const [a, b] = [corners[index - 1], corners[index]];
  if (a === undefined || b === undefined) {
    return corners.at(-1)?.[to] ?? 0;
  }
  const share = b[from] === a[from] ? 0 : (value - a[from]) / (b[from] - a[from]);
  return a[to] + Math.min(1, Math.max(0, share)) * (b[to] - a[to]);
}

/** 1, 2 or 5 of a power of ten apart. */
function ticks(lengthUs: number, restUs: number, rests: readonly Rest[]): readonly number[] {
  const wanted = Math.max(1, lengthUs - restUs) / TICKS;
  const power = 10 ** Math.floor(Math.log10(wanted));
  const step = ([1, 2, 5].find((factor) => factor * power >= wanted) ?? 10) * power;
  return Array.from({ length: Math.floor(lengthUs / step) + 1 }, (_, index) => index * step).filter(
    (us) => !rests.some(({ fromUs, endUs }) => us > fromUs && us < endUs),
  );
}
