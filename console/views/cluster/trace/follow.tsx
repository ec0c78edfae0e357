/** Follows one write or one election through the servers: what to follow, the diagram beside the table of servers, and a sentence for each step. */

import type { JSX } from "preact";
import { useEffect, useMemo, useState } from "preact/hooks";
import { runs } from "../../../../src/api/operator/gather.js";
import { present } from "../../../../src/base/assert.js";
import { useCluster, useMembers } from "../../../members/context.js";
import { usePoll } from "../../../members/poll.js";
import { duration, timeOfDay } from "../../../parts/format.js";
import { Pebbles } from "../../../parts/pebbles.js";
import { coordinatorOf } from "../../../parts/server-glyph.js";
import { useShortcuts } from "../../../shell/shortcuts.js";
import { Servers } from "../servers.js";
import { Legend } from "./legend.js";
import type { Period, Picture } from "./picture.js";
import { type Playback, usePlayback } from "./playback.js";
import { pictureOf, type Subject } from "./records.js";
import { scaleOf } from "./scale.js";
import { SpaceTime } from "./space-time.js";
import { TestWrite } from "./test-write.js";

const LOOK_MS = 1000;
/** The slowest write and the last election change rarely. */
const KEPT_EVERY_MS = 5000;

/** `onElection` is called with the time of an election that was found. */
export function Follow({ onElection }: { readonly onElection: (atMs: number) => void }): JSX.Element {
  const members = useMembers();
  const cluster = useCluster();
  const [subject, setSubject] = useState<Subject>("newest");
  const [picture, setPicture] = useState<Picture>();
  /** The picture has played to its end. It stays until there is a newer write. */
  const [isPlayed, setPlayed] = useState(false);
  const { value: kept } = usePoll(KEPT_EVERY_MS, async () => {
    const now = present(cluster, "this is drawn once the servers answered");
    const [slowest, election] = await Promise.all([pictureOf(members, now, "slowest"), pictureOf(members, now, "election")]);
    if (election !== undefined) {
      onElection(election.atMs);
    }
    return { slowest, election };
  });
  const { value: newest, error } = usePoll(LOOK_MS, async () =>
    subject === "newest" && (picture === undefined || isPlayed) && cluster !== undefined
      ? await pictureOf(members, cluster, "newest")
      : undefined,
  );
  const show = (next: Picture | undefined): void => {
    setPicture(next);
    setPlayed(false);
  };
  useEffect(() => {
    if (subject === "newest" && newest !== undefined && newest.totalUs !== picture?.totalUs) {
      show(newest);
    }
  }, [newest]);
  const follow = (wanted: Subject): void => {
    setSubject(wanted);
    show(wanted === "newest" ? undefined : kept?.[wanted]);
  };
  const choices = [
    { id: "newest", text: "newest write", isThere: true },
    { id: "slowest", text: `slowest ${lengthOf(kept?.slowest)}`, isThere: kept?.slowest !== undefined },
    { id: "election", text: `election ${lengthOf(kept?.election)}`, isThere: kept?.election !== undefined },
  ] as const;
  return (
    <section class="follow" aria-labelledby="follow">
      <div class="row">
        <h2 id="follow">Follow</h2>
        <div class="choice">
          {choices.map(({ id, text, isThere }) => (
            <button type="button" key={id} aria-pressed={id === subject} disabled={!isThere} onClick={() => follow(id)}>
              {id === "election" && <span class="roomy">last </span>}
              {text}
            </button>
          ))}
        </div>
      </div>
      {picture === undefined ? (
        <Nothing flaw={error instanceof Error ? error.message : ""} meanwhile={kept?.election ?? kept?.slowest} />
      ) : (
        <Playing key={`${picture.kind} ${picture.atMs} ${picture.totalUs}`} picture={picture} onEnd={() => setPlayed(true)} />
      )}
    </section>
  );
}

function lengthOf(picture: Picture | undefined): string {
  return picture === undefined || picture.totalUs === 0 ? "" : duration(picture.totalUs);
}

/** `flaw`: why the record could not be read; empty where it could. `meanwhile` is drawn until there is a write. */
function Nothing({ flaw, meanwhile }: { readonly flaw: string; readonly meanwhile: Picture | undefined }): JSX.Element {
  const isWorking = coordinatorOf(useCluster()?.rows ?? []) !== undefined;
  const idle = "Servers record writes while this view is open. The next one is drawn here.";
  const unread = `The servers' record of the newest write could not be read: ${flaw}`;
  if (isWorking && flaw === "" && meanwhile !== undefined) {
    return (
      <>
        <Playing key={meanwhile.atMs} picture={meanwhile} onEnd={() => {}} />
        <div class="meanwhile">
          <p class="soft">
            This is the {meanwhile.kind === "election" ? "last election" : "slowest write"}. {idle}
          </p>
          <TestWrite />
        </div>
      </>
    );
  }
  return (
    <div class="time">
      <Servers />
      <div class="nothing">
        <p class="soft">{isWorking ? (flaw === "" ? idle : unread) : "No server coordinates, so no write is under way."}</p>
        {isWorking && <TestWrite />}
      </div>
    </div>
  );
}

function Playing({ picture, onEnd }: { readonly picture: Picture; readonly onEnd: () => void }): JSX.Element {
  const playback = usePlayback(picture, onEnd);
  const rows = useCluster()?.rows ?? [];
  const servers = rows.filter(({ replicaId }) => replicaId > 0).map(({ replicaId }) => BigInt(replicaId));
  const away = rows.flatMap((row) => (runs(row) || row.replicaId === 0 ? [] : [BigInt(row.replicaId)]));
  const scale = useMemo(() => scaleOf(picture), [picture]);
  const periods = useMemo(() => {
    const throughout = (server: bigint, kind: Period["kind"]): Period => ({ server, kind, fromUs: 0, endUs: picture.lengthUs });
    return [throughout(picture.coordinator, "coordinates"), ...away.map((server) => throughout(server, "away"))];
  }, [picture, away.join()]);
  const step = picture.steps[playback.step];
  return (
    <>
      <Controls {...playback} picture={picture} />
      <div class="time">
        <Servers />
        <SpaceTime {...{ picture, scale, servers, periods }} nameOf={String} place={playback.place} />
      </div>
      <div class="told">
        <Pebbles have={step?.have ?? 0} of={picture.voters} />
        <p aria-live={playback.isPlaying ? "off" : "polite"}>
          <span class="soft">
            {playback.step + 1}/{picture.steps.length}
          </span>{" "}
          {step?.text}
        </p>
        <Legend kind={picture.kind} disks={picture.disks} />
      </div>
    </>
  );
}

function Controls({ picture, isPlaying, slowness, toggle, move }: Playback & { readonly picture: Picture }): JSX.Element {
  useShortcuts([
    { keys: [" "], label: "Play or pause", act: toggle },
    { keys: ["ArrowLeft", "ArrowRight"], label: "Step back, forward", act: (key) => move(key === "ArrowLeft" ? -1 : 1) },
  ]);
  const error = picture.errorUs === null ? "one clock uncertain" : `clocks ± ${duration(picture.errorUs)}`;
  return (
    <div class="row controls">
      <span
        class="small soft"
        title="By how much the lines of two servers may be shifted against each other: their clocks are compared by their messages."
      >
        {timeOfDay(picture.atMs)}, {error}
      </span>
      <button type="button" class="bare" onClick={() => move(-1)}>
        ◂ Back
      </button>
      <button type="button" class="play" onClick={toggle}>
        {isPlaying ? "Pause" : "Play"}
      </button>
      <button type="button" class="bare" onClick={() => move(1)}>
        Step ▸
      </button>
      <span class="small soft slowness">{Number(slowness.toPrecision(1)).toLocaleString("en-US")}× slower</span>
    </div>
  );
}
