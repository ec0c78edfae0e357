/** One picture: the diagram beside the table of servers, the buttons that move through it, and a sentence for each step. */

import type { JSX } from "preact";
import { useMemo } from "preact/hooks";
import { useCluster } from "../../../members/context.ts";
import { countText, duration } from "../../../parts/format.ts";
import { Pebbles } from "../../../parts/pebbles.tsx";
import { useShortcuts } from "../../../shell/shortcuts.ts";
import { momentText } from "../moment-text.ts";
import { Servers } from "../servers.tsx";
import { Legend } from "./legend.tsx";
import type { Period, Picture } from "./picture.ts";
import { type Playback, slownessOf } from "./playback.ts";
import { scaleOf } from "./scale.ts";
import { SpaceTime } from "./space-time.tsx";

type Props = { readonly picture: Picture; readonly playback: Playback };

export function Player({ picture, playback }: Props): JSX.Element {
  const listed = (useCluster()?.rows ?? []).flatMap(({ replicaId }) => (replicaId > 0 ? [BigInt(replicaId)] : []));
  const drawn = new Set([...picture.arrows.flatMap(({ from, to }) => [from, to]), ...picture.marks.map(({ server }) => server)]);
  const former = [...drawn].filter((server) => !listed.includes(server));
  const scale = useMemo(() => scaleOf(picture), [picture]);
  const periods = useMemo(() => periodsOf(picture), [picture]);
  const step = picture.steps[playback.step];
  return (
    <>
      <Controls {...{ picture, playback }} />
      <div class="time">
        <Servers former={former} />
        <SpaceTime {...{ picture, scale, periods }} servers={[...former, ...listed]} nameOf={String} place={playback.place} />
      </div>
      <div class="caption">
        <div class="told">
          <Pebbles have={step?.have ?? 0} of={picture.voters.length} needed={picture.needed} />
          <p aria-live={playback.mode === "held" ? "polite" : "off"}>
            <span class="soft">
              {playback.step + 1}/{picture.steps.length}
            </span>{" "}
            {step?.text}
          </p>
        </div>
        <Legend kind={picture.kind} disks={picture.disks} />
      </div>
    </>
  );
}

/** A voter counts as away if no message reached it then. Whether it runs today says nothing of that time. */
function periodsOf({ coordinator, voters, arrows, lengthUs }: Picture): readonly Period[] {
  const throughout = (server: bigint, kind: Period["kind"]): Period => ({ server, kind, fromUs: 0, endUs: lengthUs });
  const isAway = (voter: bigint): boolean => {
    const sent = arrows.filter(({ to }) => to === voter);
    return sent.length > 0 && sent.every(({ fate }) => fate === "lost");
  };
  return [throughout(coordinator, "coordinates"), ...voters.filter(isAway).map((voter) => throughout(voter, "away"))];
}

function Controls({ picture, playback: { mode, toggle, move } }: Props): JSX.Element {
  useShortcuts([
    { keys: [" "], label: "Play or pause", act: toggle },
    { keys: ["ArrowLeft", "ArrowRight"], label: "Step back, forward", act: (key) => move(key === "ArrowLeft" ? -1 : 1) },
  ]);
  const error = picture.errorUs === null ? "clocks uncertain" : `clocks ± ${duration(picture.errorUs)}`;
  const slowness = useMemo(() => Number(slownessOf(picture).toPrecision(1)), [picture]);
  return (
    <div class="row controls">
      <span
        class="small soft"
        title="By how much the lines of two servers may be shifted against each other: their clocks are compared by their messages."
      >
        {momentText(picture.atMs)}, {error}
      </span>
      <button type="button" class="bare" onClick={() => move(-1)}>
        ◂ Back
      </button>
      <button type="button" class="play" onClick={toggle}>
        {mode === "playing" ? "Pause" : "Play"}
      </button>
      <button type="button" class="bare" onClick={() => move(1)}>
        Step ▸
      </button>
      <span class="small soft slowness">{slowness > 1 && `${countText(slowness)}× slower`}</span>
    </div>
  );
}
