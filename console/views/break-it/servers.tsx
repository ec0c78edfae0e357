/** A row of buttons for each member, and some for all of them. */
import type { JSX } from "preact";
import type { ProgressResponse } from "../../../src/api/gen/trial_pb.ts";
import { useCluster } from "../../members/context.ts";
import { onceOnly } from "../../parts/once-only.ts";
import { type Part, partOf, ServerGlyph } from "../../parts/server-glyph.tsx";
import { type Choice, choicesOf, type Fault, presetsOf } from "./presets.ts";
import { Quorum } from "./quorum.tsx";
import { type Target, type Targets, targetsOf } from "./targets.ts";

/** `isOld`: `now` is from before the last poll, which failed. */
type Acting = { readonly isOld: boolean; readonly onFault: (fault: Fault) => void };

export function Servers({ now, ...acting }: Acting & { readonly now: ProgressResponse }): JSX.Element {
  const all = targetsOf(useCluster()?.rows ?? [], now.servers);
  const { targets, started } = all;
  const isPossible = started.some((server) => choicesOf(server, started).some(({ isOn }) => isOn));
  const undo: Choice = { kind: "undo", servers: [], label: "Undo everything", isPossible };
  return (
    <section aria-labelledby="break-servers">
      <div class="row head">
        <h2 id="break-servers">Servers</h2>
        <span class="push" />
        {[...presetsOf(targets), undo].map((choice, index) => (
          <Button key={index} {...{ choice, ...acting }} />
        ))}
      </div>
      <ul>
        {targets.map((target) => (
          <Row key={target.row.replicaId} {...{ target, all, ...acting }} />
        ))}
      </ul>
      {!acting.isOld && <Quorum all={all} waitsMs={now.writes?.waitsMs ?? 0} />}
    </section>
  );
}

/** The faults of `synod up` come first: it knows them before any status does. */
function partOfTarget({ row, server, coordinates }: Target, { targets }: Targets): Part {
  if (server !== undefined && server.process !== "running") {
    return server.process === "paused" ? "paused" : "no answer";
  }
  return server?.cutOff === true && !coordinates ? "cut off" : partOf(row, targets.find((one) => one.coordinates)?.row);
}

function Row({ target, all, ...acting }: Acting & { readonly target: Target; readonly all: Targets }): JSX.Element {
  const { row, server } = target;
  const current = acting.isOld ? undefined : server;
  const part = partOfTarget({ ...target, server: current }, all);
  const lacksVote = all.view?.voters.some(({ replicaId }) => Number(replicaId) === row.replicaId) === false;
  const words = [current?.process === "ended" ? "ended" : part, current?.cutOff === true && "cut off", lacksVote && "no vote"];
  const isWell = ["coordinates", "votes", "no vote"].includes(part) && current?.cutOff !== true;
  return (
    <li class={part === "coordinates" ? "coordinates" : ""}>
      <span class="server">
        <ServerGlyph part={part} />
        <span>
          <span class="strong">Server {row.replicaId}</span>{" "}
          <span class={isWell ? "soft" : "fire"}>{[...new Set(words)].filter(Boolean).join(", ")}</span>
        </span>
      </span>
      {server === undefined ? (
        <span class="joiner small soft">
          <code>synod up</code> did not start it, and cannot break it.
        </span>
      ) : (
        choicesOf(server, all.started).map((choice, index) => (
          <Button key={index} name={`${choice.label}: server ${row.replicaId}`} {...{ choice, ...acting }} />
        ))
      )}
    </li>
  );
}

/** It is never `disabled`, and keeps its place when its label changes: either would take the focus from it after a click. */
function Button({ choice, name, isOld, onFault }: Acting & { readonly choice: Choice; readonly name?: string }): JSX.Element {
  const isPossible = choice.isPossible && !isOld;
  return (
    <button
      type="button"
      class={choice.isOn === true ? "hot" : ""}
      aria-disabled={!isPossible}
      aria-label={name}
      onClick={onceOnly(() => isPossible && onFault(choice))}
    >
      {choice.label}
    </button>
  );
}
