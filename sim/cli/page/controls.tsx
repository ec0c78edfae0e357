/** The ways to move through a run: by steps, by jumps, and by the slider. */
import type { JSX } from "preact";
import { useEffect, useMemo, useState } from "preact/hooks";
import { countText } from "../../../console/parts/format.ts";
import { useShortcuts } from "../../../console/shell/shortcuts.ts";
import { describeTime } from "../../narrate/page-words.ts";
import { beginsNote, type Film } from "./film.ts";

/** The present step, as a position in the film's steps. */
export type Cursor = { readonly film: Film; readonly position: number; readonly go: (position: number) => void };

const STEP_MS = 900;

export function Stepper({ film: { steps }, position, go }: Cursor): JSX.Element {
  const [wantsPlay, setPlay] = useState(false);
  const isPlaying = wantsPlay && position < steps.length - 1;
  const toggle = (): void => setPlay(!isPlaying);
  const move = (by: number): void => {
    setPlay(false);
    go(position + by);
  };
  useEffect(() => {
    const timer = isPlaying ? setTimeout(() => go(position + 1), STEP_MS) : undefined;
    setPlay(isPlaying);
    return () => clearTimeout(timer);
  }, [isPlaying, position]);
  useShortcuts([
    { keys: [" "], label: "Play or pause", act: toggle },
    { keys: ["ArrowLeft", "ArrowRight"], label: "Step back, forward", act: (key) => move(key === "ArrowLeft" ? -1 : 1) },
  ]);
  return (
    <div class="row steps">
      <button type="button" onClick={() => move(-1)}>
        ◂ Back
      </button>
      <button type="button" onClick={toggle}>
        {isPlaying ? "Pause" : "Play"}
      </button>
      <button type="button" class="main" onClick={() => move(1)}>
        Step ▸
      </button>
      <p class="aloud" aria-live={isPlaying ? "off" : "polite"}>
        {steps[position]?.text}
      </p>
    </div>
  );
}

export function Jumps(cursor: Cursor): JSX.Element {
  const { film, go } = cursor;
  const { targets, violation } = useMemo(() => {
    const where = (is: (position: number) => boolean): readonly number[] => [...film.steps.keys()].filter(is);
    const named = [
      { name: "picture", letter: "p", stops: film.scenes.map(({ from }) => from) },
      { name: "note", letter: "n", stops: where((position) => beginsNote(film.steps, position)) },
      { name: "election", letter: "e", stops: where((position) => film.steps[position]?.kind === "election") },
      { name: "fault", letter: "f", stops: film.faults.map(({ from }) => from) },
    ];
    return { targets: named.filter(({ stops }) => stops.length > 0), violation: film.steps.findIndex(({ kind }) => kind === "violation") };
  }, [film]);
  useShortcuts(violation < 0 ? [] : [{ keys: ["v"], label: "Go to the violation", act: () => go(violation) }]);
  return (
    <nav class="row jumps" aria-label="Jumps">
      {targets.map((target) => (
        <Jump key={target.name} {...cursor} {...target} />
      ))}
      {violation >= 0 && (
        <button type="button" class="hot" onClick={() => go(violation)}>
          Violation
        </button>
      )}
    </nav>
  );
}

type Target = { readonly name: string; readonly letter: string; readonly stops: readonly number[] };

function Jump({ name, letter, stops, position, go }: Cursor & Target): JSX.Element {
  const previous = stops.findLast((stop) => stop < position) ?? position;
  const next = stops.find((stop) => stop > position) ?? position;
  useShortcuts([{ keys: [letter, letter.toUpperCase()], label: `Go to a ${name}`, act: (key) => go(key === letter ? next : previous) }]);
  return (
    <span class="choice">
      <button type="button" aria-label={`Previous ${name}`} aria-disabled={previous === position} onClick={() => go(previous)}>
        ◂
      </button>
      <button type="button" aria-label={`Next ${name}`} aria-disabled={next === position} onClick={() => go(next)}>
        {name} ▸
      </button>
    </span>
  );
}

/** The whole run above a slider: a thin line for each server, and one for the faults. */
export function Timeline({ film, position, go }: Cursor): JSX.Element {
  const { steps, servers, periods, faults } = film;
  const overview = useMemo(() => {
    const bar = (row: number, from: number, end: number): string => `M${from} ${row + 0.5}H${Math.max(end, from + steps.length / 400)}`;
    const of = (wanted: string): string =>
      periods.map(({ kind, server, fromUs, endUs }) => (kind === wanted ? bar(Number(server), fromUs, endUs) : "")).join("");
    const rows = servers.length + 1;
    return (
      <svg viewBox={`0 0 ${steps.length} ${rows}`} preserveAspectRatio="none" height={5 * rows} aria-hidden="true">
        <path class="runs" d={servers.map((_, row) => bar(row, 0, steps.length)).join("")} />
        <path class="coordinates" d={of("coordinates")} />
        <path class="down" d={of("away")} />
        <path class="faulty" d={faults.map(({ from, end }) => bar(servers.length, from, end)).join("")} />
      </svg>
    );
  }, [film]);
  const time = `${describeTime(steps[position]?.at ?? 0)} s`;
  const step = `step ${countText((steps[position]?.id ?? 0) + 1)}`;
  return (
    <div class="beside timeline">
      <p>
        <b>{time}</b> <span class="small soft">{step}</span>
      </p>
      <div>
        {overview}
        <input
          type="range"
          max={steps.length - 1}
          value={position}
          aria-label="The whole run"
          aria-valuetext={`${step}, at ${time}`}
          onInput={({ currentTarget }) => go(currentTarget.valueAsNumber)}
        />
      </div>
    </div>
  );
}
