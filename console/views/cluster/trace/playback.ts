/** Moves through a picture: by itself, or step by step. It must never start by itself where a person wants no motion. */
import { useEffect, useState } from "preact/hooks";
import type { Picture } from "./picture.ts";
import { scaleOf } from "./scale.ts";

/** `resting`: its end is shown for a while, and then it is `over`. `held`: a person has paused it, or moves by steps. */
type Mode = "playing" | "resting" | "over" | "held";

export type Position = {
  readonly picture: Picture | undefined;
  readonly mode: Mode;
  /** How far, from 0 to 1. */
  readonly place: number;
  /** The step that is shown, from 0 on. It does not follow from `place`: several steps can have the same time. */
  readonly step: number;
};

export type Playback = Position & {
  readonly toggle: () => void;
  /** Moves forward or back by `steps`. */
  readonly move: (steps: number) => void;
};

/** How long a picture plays, and how long its end stays. */
const PLAY_MS: Readonly<Record<Picture["kind"], number>> = { write: 11_000, election: 20_000 };
const REST_MS = 2000;
const FRAME_MS = 30;
const US_A_MS = 1000;

/** The slow-motion factor, outside the idle periods that are shortened. */
export function slownessOf(picture: Picture): number {
  const restUs = scaleOf(picture).rests.reduce((sum, { fromUs, endUs }) => sum + endUs - fromUs, 0);
  return (PLAY_MS[picture.kind] * US_A_MS) / Math.max(1, picture.lengthUs - restUs);
}

/** Played up to `place`, with the last step that has begun there. */
export function playedTo(picture: Picture, place: number): Position {
  if (place >= 1) {
    return { picture, mode: "resting", place: 1, step: picture.steps.length - 1 };
  }
  const scale = scaleOf(picture);
  const begun = picture.steps.findLastIndex(({ atUs }) => scale.at(atUs) <= place);
  return { picture, mode: "playing", place, step: Math.max(0, begun) };
}

/** Held at step `wanted`, or at the nearest that there is. */
export function heldAt(picture: Picture, wanted: number): Position {
  const step = Math.min(picture.steps.length - 1, Math.max(0, wanted));
  return { picture, mode: "held", place: scaleOf(picture).at(picture.steps[step]?.atUs ?? 0), step };
}

function startOf(picture: Picture | undefined): Position {
  const isCalm = matchMedia("(prefers-reduced-motion: reduce)").matches;
  return picture === undefined ? { picture, mode: "over", place: 0, step: 0 } : playedTo(picture, isCalm ? 1 : 0);
}

/** Each new `picture` begins anew. The caller stays mounted, so its buttons keep the focus. */
export function usePlayback(picture: Picture | undefined): Playback {
  const [last, setLast] = useState(() => startOf(picture));
  const current = (position: Position): Position => (position.picture === picture ? position : startOf(picture));
  const change = (next: (position: Position, picture: Picture) => Position): void =>
    setLast((position) => (picture === undefined ? position : next(current(position), picture)));
  const position = current(last);
  const { mode } = position;
  useEffect(() => {
    if (mode === "resting") {
      const timer = setTimeout(() => change((now) => (now.mode === mode ? { ...now, mode: "over" } : now)), REST_MS);
      return () => clearTimeout(timer);
    }
    const play = (ms: number): void =>
      change((now, shown) => (now.mode === mode ? playedTo(shown, now.place + ms / PLAY_MS[shown.kind]) : now));
    return mode === "playing" ? eachFrame(play) : undefined;
  }, [picture, mode]);
  return {
    ...position,
    toggle: () =>
      change((now, shown) => (now.mode === "playing" ? { ...now, mode: "held" } : playedTo(shown, now.place < 1 ? now.place : 0))),
    move: (steps) => change((now, shown) => heldAt(shown, now.step + steps)),
  };
}

/** Calls `advance` with the time since its last call, until the returned function is called. A stall of the page skips nothing. */
function eachFrame(advance: (ms: number) => void): () => void {
  let last = performance.now();
  let frame = requestAnimationFrame(function next(at) {
    frame = requestAnimationFrame(next);
    if (at - last >= FRAME_MS) {
      advance(Math.min(at - last, 4 * FRAME_MS));
      last = at;
    }
  });
  return () => cancelAnimationFrame(frame);
}
