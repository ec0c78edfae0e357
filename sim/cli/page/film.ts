/**
 * Turns a recording into what the console's diagram draws. Its axis counts steps, not time: the fields that end in `Us` hold positions in
 * `steps`. So a sync of microseconds is as easy to see as a timeout of seconds.
 */
import type { Arrow, Diagram, Disk, Mark, Period } from "../../../console/views/cluster/trace/picture.ts";
import type { Scale } from "../../../console/views/cluster/trace/scale.ts";
import { describeTime } from "../../narrate/page-words.ts";
import type { Recording, Step } from "../../narrate/recording.ts";

/** Positions in `steps`. */
export type Span = { readonly from: number; readonly end: number };

/** The whole run, prepared once. */
export type Film = {
  readonly steps: readonly Step[];
  readonly servers: readonly bigint[];
  /** The steps that share a picture. */
  readonly scenes: readonly Span[];
  readonly arrows: readonly Arrow[];
  readonly disks: readonly Disk[];
  readonly periods: readonly Period[];
  readonly faults: readonly Span[];
};

/** One scene, with positions counted from its first step. */
export type Frame = { readonly picture: Diagram; readonly scale: Scale; readonly periods: readonly Period[] };

/** A phone has a line of text for each step of the largest scene. */
const SCENE_STEPS = { min: 10, max: 26 } as const;
/** The length of an arrow that never arrives. */
const UNSEEN_STEPS = 1.5;
const TICK_EVERY = 4;

export function filmOf({ steps, servers, isStory }: Recording): Film {
  const positions = new Map(steps.map(({ id }, position) => [id, position]));
  const ends = steps.flatMap((step, end) => {
    const from = step.since === undefined ? undefined : positions.get(step.since);
    return from === undefined ? [] : [{ step, from, end }];
  });
  const repairs = new Map(ends.flatMap(({ step, from, end }) => (step.kind === "repair" ? [[from, end]] : [])));
  const all = Array.from({ length: servers }, (_, server) => BigInt(server));
  const isArrival = ({ step }: End): boolean => step.kind === "receive" || step.kind === "loss";
  return {
    steps,
    servers: all,
    scenes: scenesOf(steps, isStory),
    arrows: arrowsOf(steps, ends.filter(isArrival)),
    disks: ends.flatMap(({ step, from, end }) => (step.kind === "sync" ? [{ server: serverOf(step), fromUs: from, endUs: end }] : [])),
    periods: periodsOf(steps, all),
    faults: steps.flatMap(({ kind }, from) =>
      kind === "fault" || kind === "blow" ? [{ from, end: kind === "blow" ? from + 1 : (repairs.get(from) ?? steps.length) }] : [],
    ),
  };
}

/** A step that ends what an earlier one began. */
type End = Span & { readonly step: Step };

function serverOf({ server = 0 }: Step): bigint {
  return BigInt(server);
}

/** Whether a remark begins at `position`. It may go on for several steps. */
export function beginsNote(steps: readonly Step[], position: number): boolean {
  return steps[position]?.kind === "note" && steps[position - 1]?.kind !== "note";
}

/** A scene ends at its longest pause, and in a story before each remark. */
function scenesOf(steps: readonly Step[], isStory: boolean): readonly Span[] {
  const pauseBefore = (position: number): number => (steps[position]?.at ?? Number.POSITIVE_INFINITY) - (steps[position - 1]?.at ?? 0);
  const scenes: Span[] = [];
  for (let from = 0; from < steps.length; from = scenes.at(-1)?.end ?? steps.length) {
    const ends = Array.from({ length: Math.min(SCENE_STEPS.max, steps.length - from) }, (_, i) => from + i + 1);
    const atNote = isStory ? ends.find((end) => beginsNote(steps, end)) : undefined;
    const atPause = ends.reduce((best, end) => (best < from + SCENE_STEPS.min || pauseBefore(end) >= pauseBefore(best) ? end : best));
    scenes.push({ from, end: atNote ?? atPause });
  }
  return scenes;
}

function arrowsOf(steps: readonly Step[], arrivals: readonly End[]): readonly Arrow[] {
  const arrow = (leavesUs: number, to: bigint, arrivesUs: number, fate: Arrow["fate"]): readonly Arrow[] => {
    const sent = steps[leavesUs];
    return sent === undefined ? [] : [{ message: sent.label ?? "", from: serverOf(sent), to, leavesUs, arrivesUs, fate }];
  };
  const ended = new Set(arrivals.map(({ step, from }) => `${from} ${step.server}`));
  return [
    ...arrivals.flatMap(({ step, from, end }) => arrow(from, serverOf(step), end, step.kind === "loss" ? "lost" : "arrived")),
    ...steps.flatMap(({ to = [] }, from) =>
      to.flatMap((server) => (ended.has(`${from} ${server}`) ? [] : arrow(from, BigInt(server), from + UNSEEN_STEPS, "unseen"))),
    ),
  ];
}

/** A machine is away until its first start. */
function periodsOf(steps: readonly Step[], servers: readonly bigint[]): readonly Period[] {
  const periods: Period[] = [];
  const open = new Map<bigint, Omit<Period, "endUs"> | null>(servers.map((server) => [server, { server, kind: "away", fromUs: 0 }]));
  for (const [position, step] of steps.entries()) {
    if (step.kind === "start" || step.kind === "end" || step.kind === "election" || step.kind === "deposed") {
      const server = serverOf(step);
      const before = open.get(server);
      periods.push(...(before ? [{ ...before, endUs: position }] : []));
      const kind = step.kind === "end" ? "away" : step.kind === "election" ? "coordinates" : null;
      open.set(server, kind && { server, kind, fromUs: position });
    }
  }
  return [...periods, ...[...open.values()].flatMap((period) => (period ? [{ ...period, endUs: steps.length }] : []))];
}

/** The scene that holds `position`. */
export function sceneAt({ scenes }: Film, position: number): Span {
  return scenes.find(({ end }) => position < end) ?? { from: 0, end: 0 };
}

/** The picture of the scene around `position`. */
export function frameAt(film: Film, position: number): Frame {
  const { from, end } = sceneAt(film, position);
  const lengthUs = Math.max(SCENE_STEPS.min, end - from);
  const isWithin = (one: number): boolean => from <= one && one < end;
  const within = <T extends Pick<Disk, "fromUs" | "endUs">>(spans: readonly T[]): readonly T[] =>
    spans
      .filter(({ fromUs, endUs }) => fromUs < end && endUs >= from && endUs > fromUs)
      .map((span) => ({ ...span, fromUs: Math.max(0, span.fromUs - from), endUs: span.endUs < end ? span.endUs - from : lengthUs }));
  const arrows = film.arrows
    .filter(({ leavesUs, arrivesUs, fate }) => isWithin(leavesUs) || (fate !== "unseen" && isWithin(arrivesUs)))
    .map((arrow) => ({
      ...arrow,
      isCurrent: arrow.leavesUs === position || arrow.arrivesUs === position,
      leavesUs: arrow.leavesUs - from,
      arrivesUs: arrow.arrivesUs - from,
    }));
  const steps = film.steps.slice(from, end);
  const ticks = steps
    .flatMap(({ at }, us) => (us % TICK_EVERY === 0 ? [{ us, text: describeTime(at) }] : []))
    .filter(({ text }, i, all) => text !== all[i - 1]?.text);
  return {
    picture: { arrows, disks: within(film.disks), marks: marksOf(steps, position - from), lengthUs },
    scale: { at: (us) => us / lengthUs, back: (place) => place * lengthUs, rests: [], ticks },
    periods: within(film.periods),
  };
}

function marksOf(steps: readonly Step[], current: number): readonly Mark[] {
  const marks = steps.flatMap((step, atUs) => {
    const next = steps[atUs + 1];
    const isRepeated = next?.kind === step.kind && next?.server === step.server;
    const mark = markOf(step);
    return mark === undefined
      ? []
      : [{ ...mark, ...(isRepeated && { text: "" }), server: serverOf(step), atUs, isCurrent: atUs === current }];
  });
  return marks.sort((a, b) => Number(a.server - b.server));
}

function markOf({ kind, label = "" }: Step): Pick<Mark, "text" | "isBad"> | undefined {
  switch (kind) {
    case "ask":
      return { text: label.toUpperCase() };
    case "answer":
      return label === "ok" ? { text: "OK" } : { text: label === "fail" ? "fails" : "unsure", isBad: true };
    case "decide":
      return { text: `slot ${label}` };
    case "election":
      return { text: "elected" };
    case "start":
      return { text: "starts" };
    case "end":
      return { text: "down", isBad: true };
    default:
      return undefined;
  }
}
