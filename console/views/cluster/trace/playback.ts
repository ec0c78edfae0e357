/** Moves through a picture: by itself, or step by step. It must never start by itself where a person wants no motion. */
import { useEffect, useState } from "preact/hooks";
import type { Picture } from "./picture.js";
import { type Scale, scaleOf } from "./scale.js";

export type Playback = {
  /** How far, from 0 to 1. */
  readonly place: number;
  readonly isPlaying: boolean;
  /** The step that is shown, from 0 on. */
  readonly step: number;
  /** The slow-motion factor. */
  readonly slowness: number;
  readonly toggle: () => void;
  /** Moves forward or back by `steps`. */
  readonly move: (steps: number) => void;
};

/** How long a picture plays, and how long its end stays. */
const PLAY_MS: Readonly<Record<Picture["kind"], number>> = { write: 11_000, election: 20_000 };
const HOLD_MS = 2000;
const FRAME_MS = 30;
const US_A_MS = 1000;

export function isCalm(): boolean {
  return matchMedia("(prefers-reduced-motion: reduce)").matches;
}

/** The last step that has begun at `place`. */
export function stepAt({ steps }: Picture, scale: Scale, place: number): number {
  return Math.max(
    0,
    steps.findLastIndex(({ atUs }) => scale.at(atUs) <= place + Number.EPSILON),
  );
}

/** `onEnd`: it has played to its end, and that was on the page for a while. */
export function usePlayback(picture: Picture, onEnd: () => void): Playback {
  const [place, setPlace] = useState(isCalm() ? 1 : 0);
  const [isPlaying, setPlaying] = useState(!isCalm());
  const scale = scaleOf(picture);
  const playMs = PLAY_MS[picture.kind];
  const step = stepAt(picture, scale, place);
  useEffect(() => {
    if (!isPlaying) {
      return undefined;
    }
    let now = place;
    let last = performance.now();
    let frame = requestAnimationFrame(function next(at) {
      frame = requestAnimationFrame(next);
      if (at - last >= FRAME_MS) {
        now += Math.min(at - last, 4 * FRAME_MS) / playMs;
        last = at;
        setPlace(Math.min(1, now));
        if (now >= 1 + HOLD_MS / playMs) {
          cancelAnimationFrame(frame);
          setPlaying(false);
          onEnd();
        }
      }
    });
    return () => cancelAnimationFrame(frame);
  }, [isPlaying, playMs]);
  return {
    place,
    isPlaying,
    step,
    slowness: (playMs * US_A_MS) / picture.lengthUs,
    toggle: () => {
      if (!isPlaying && place >= 1) {
        setPlace(0);
      }
      setPlaying(!isPlaying);
    },
    move: (steps) => {
      const wanted = Math.min(picture.steps.length - 1, Math.max(0, step + steps));
      setPlaying(false);
      setPlace(scale.at(picture.steps[wanted]?.atUs ?? 0));
    },
  };
}
