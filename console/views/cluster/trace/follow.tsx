/** Follows one write or one election through the servers: what to follow, its picture, and why there is none. */

import type { JSX } from "preact";
import { useRef, useState } from "preact/hooks";
import { duration } from "../../../parts/format.ts";
import { Old } from "../../../parts/old.tsx";
import { Servers } from "../servers.tsx";
import type { Picture } from "./picture.ts";
import { usePlayback } from "./playback.ts";
import { Player } from "./player.tsx";
import { type Subject, usePicture } from "./records.ts";
import { TestWrite } from "./test-write.tsx";

const NO_WRITE = "Servers record writes while this view is open. The next one is drawn here.";
const NOTHING: Readonly<Record<Subject, string>> = {
  newest: NO_WRITE,
  slowest: NO_WRITE,
  election: "The coordinator has no complete record of its election.",
};
const HELD = "This write stays until you choose Play or “newest write”.";

export function Follow(): JSX.Element {
  const [{ subject, round }, setChoice] = useState<{ readonly subject: Subject; readonly round: number }>({ subject: "newest", round: 0 });
  const wantsNewer = useRef(true);
  const polled = {
    newest: usePicture("newest", { mayChange: () => wantsNewer.current, round }),
    slowest: usePicture("slowest"),
    election: usePicture("election"),
  };
  const election = polled.election.value;
  const wanted = polled[subject].value;
  const picture = wanted ?? (subject === "newest" ? election : undefined);
  const playback = usePlayback(picture);
  wantsNewer.current = subject === "newest" && (wanted === undefined || playback.mode === "over");
  // A write that is playing is not asked for, so the election's poll tells whether the coordinator answers.
  const error = polled[subject].error ?? polled.election.error;
  const nothing = error === undefined ? NOTHING[subject] : "";
  const meanwhile = picture === undefined ? "" : `This is the last election. ${nothing}`;
  return (
    <section class="follow" aria-labelledby="follow">
      <Choices
        {...{ subject, election }}
        slowest={polled.slowest.value}
        onChoose={(next) => setChoice({ subject: next, round: round + 1 })}
      />
      {picture === undefined ? <Nothing text={nothing} /> : <Player {...{ picture, playback }} />}
      {subject === "newest" && (
        <div class="meanwhile">
          <TestWrite isIdle={wanted === undefined} />
          <p class="soft">{wanted === undefined ? meanwhile : playback.mode === "held" && HELD}</p>
        </div>
      )}
      <Old error={error} />
    </section>
  );
}

type ChoicesProps = {
  readonly subject: Subject;
  readonly slowest: Picture | undefined;
  readonly election: Picture | undefined;
  readonly onChoose: (subject: Subject) => void;
};

function Choices({ subject, slowest, election, onChoose }: ChoicesProps): JSX.Element {
  const choices = [
    { id: "newest", text: "newest write" },
    { id: "slowest", text: `slowest ${lengthOf(slowest)}` },
    { id: "election", text: `election ${lengthOf(election)}` },
  ] as const;
  return (
    <div class="row">
      <h2 id="follow">Follow</h2>
      <div class="choice">
        {choices.map(({ id, text }) => (
          <button type="button" key={id} aria-pressed={id === subject} onClick={() => onChoose(id)}>
            {id === "election" && <span class="roomy">last </span>}
            {text}
          </button>
        ))}
      </div>
    </div>
  );
}

function lengthOf(picture: Picture | undefined): string {
  return picture === undefined || picture.totalUs === 0 ? "" : duration(picture.totalUs).replace(" ", "\u00a0");
}

function Nothing({ text }: { readonly text: string }): JSX.Element {
  return (
    <div class="time">
      <Servers />
      <p class="nothing soft">{text}</p>
    </div>
  );
}
