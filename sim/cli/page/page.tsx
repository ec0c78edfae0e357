/** A recorded run, step by step: where the run is, the picture of the present scene, and its sentences. */
import type { JSX } from "preact";
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { countText } from "../../../console/parts/format.ts";
import { ServerGlyph } from "../../../console/parts/server-glyph.tsx";
import { Keys } from "../../../console/views/cluster/trace/legend.tsx";
import { SpaceTime } from "../../../console/views/cluster/trace/space-time.tsx";
import { describeOmission, describeTime, nameServer } from "../../narrate/page-words.ts";
import type { Recording } from "../../narrate/recording.ts";
import { type Cursor, Jumps, Stepper, Timeline } from "./controls.tsx";
import { beginsNote, type Film, frameAt, sceneAt } from "./film.ts";
import { Glossary } from "./glossary.tsx";
import "./page.css";

const LEGEND = [
  ["arrow propose", "Prepare, Propose"],
  ["arrow accepted", "Promise, Accepted"],
  ["arrow nack", "Nack"],
  ["arrow", "others"],
  ["arrow unseen", "does not arrive"],
  ["disk", "writing to disk"],
] as const;
/** Browsers limit how often the address may change. */
const ADDRESS_AFTER_MS = 300;

export function Page({ recording, film }: { readonly recording: Recording; readonly film: Film }): JSX.Element {
  const { title, paragraphs, command, revision, isStory } = recording;
  const cursor = useCursor(recording, film);
  const { position } = cursor;
  const frame = useMemo(() => frameAt(film, position), [position]);
  return (
    <main class="wrap run">
      <h1>{title}</h1>
      {paragraphs.map((text) => (
        <p key={text}>{text}</p>
      ))}
      {!isStory && <Verdict {...recording} />}
      <Jumps {...cursor} />
      <Timeline {...cursor} />
      {isStory && <Remark {...cursor} />}
      <div class="beside">
        <Servers {...cursor} />
        <SpaceTime
          {...frame}
          servers={film.servers}
          nameOf={(server) => nameServer(Number(server))}
          place={frame.scale.at(position - sceneAt(film, position).from)}
        />
      </div>
      <div class="row stepper">
        <Stepper {...cursor} />
        <Keys lines={LEGEND} />
      </div>
      <Sentences {...cursor} />
      <Faults {...cursor} />
      <Glossary isOpen={isStory} />
      <p class="small soft origin">
        A run of Synod's own code in its simulator: <code>{command}</code>, {revision}.
      </p>
    </main>
  );
}

/** The page opens at the step that its address names, at the violation, or at a story's first remark. */
function useCursor({ steps, isStory }: Recording, film: Film): Cursor {
  const named = (): number => steps.findIndex(({ id }) => location.hash === `#${id + 1}`);
  const [position, setPosition] = useState(() => {
    const first = (wanted: string): number => steps.findIndex(({ kind }) => kind === wanted);
    return [named(), first("violation"), isStory ? first("note") : 0].find((one) => one >= 0) ?? 0;
  });
  useEffect(() => {
    const follow = (): void => setPosition((before) => (named() < 0 ? before : named()));
    addEventListener("hashchange", follow);
    return () => removeEventListener("hashchange", follow);
  }, []);
  useEffect(() => {
    const timer = setTimeout(() => history.replaceState(null, "", `#${(steps[position]?.id ?? 0) + 1}`), ADDRESS_AFTER_MS);
    return () => clearTimeout(timer);
  }, [position]);
  return { film, position, go: (wanted) => setPosition(Math.max(0, Math.min(steps.length - 1, wanted))) };
}

function Verdict(recording: Recording): JSX.Element {
  const { steps } = recording;
  const violation = useMemo(() => steps.findLast(({ kind }) => kind === "violation"), [steps]);
  return (
    <>
      {violation === undefined ? <p>No check found a violation.</p> : <p class="note hot">{violation.text.split("\n")[0]}</p>}
      <p class="soft">{describeOmission(recording)}</p>
    </>
  );
}

/** The latest remark of a story. */
function Remark({ film: { steps }, position }: Cursor): JSX.Element {
  const from = steps.findLastIndex((_, one) => one <= position && beginsNote(steps, one));
  const end = steps.findIndex(({ kind }, one) => one > from && kind !== "note");
  const texts = from < 0 ? [] : steps.slice(from, end < 0 ? undefined : end).map(({ text }) => text);
  return (
    <p class="note remark">
      {texts.join(" ") || "Before the story, the servers start and elect a coordinator. Their messages are left out."}
    </p>
  );
}

/** Each server's part at this step, beside its line. */
function Servers({ film, position }: Cursor): JSX.Element {
  return (
    <ul class="servers" aria-label="Servers">
      {film.servers.map((server) => {
        const period = film.periods.find((one) => one.server === server && one.fromUs <= position && position < one.endUs);
        const isCoordinator = period?.kind === "coordinates";
        const part = isCoordinator ? `coordinates ${film.steps[period.fromUs]?.label}` : period === undefined ? "runs" : "down";
        return (
          <li key={server}>
            <ServerGlyph part={isCoordinator ? "coordinates" : period === undefined ? "votes" : "no answer"} />
            <b>{nameServer(Number(server))}</b>
            <span class="small soft">{part}</span>
          </li>
        );
      })}
    </ul>
  );
}

/** The sentences of the scene. The present one is kept in view. */
function Sentences({ film, position, go }: Cursor): JSX.Element {
  const { from, end } = sceneAt(film, position);
  const list = useRef<HTMLOListElement>(null);
  useLayoutEffect(() => {
    const present = list.current?.querySelector<HTMLElement>("[aria-current]");
    list.current?.scrollTo(0, (present?.offsetTop ?? 0) - list.current.clientHeight / 3);
  }, [position]);
  return (
    <ol ref={list} class="sentences" aria-label="The steps in this picture">
      {film.steps.slice(from, end).map(({ id, at, text, kind = "" }, i) => {
        const missing = id - (film.steps[from + i - 1]?.id ?? -1) - 1;
        return (
          <li key={id} class={from + i > position ? `is-${kind} to-come` : `is-${kind}`}>
            {missing > 0 && <p class="small soft left-out">{countText(missing)} left out</p>}
            <button type="button" aria-current={from + i === position ? "step" : undefined} onClick={() => go(from + i)}>
              <span class="time">{describeTime(at)}</span> <span>{text}</span>
            </button>
          </li>
        );
      })}
    </ol>
  );
}

function Faults({ film: { faults, steps }, position }: Cursor): JSX.Element {
  const now = faults.filter(({ from, end }) => from <= position && position < end);
  return (
    <p class="small faults">
      <b>Faults now:</b> {now.map(({ from }) => steps[from]?.text.replace("fault begins: ", "")).join("; ") || "none"}
    </p>
  );
}
