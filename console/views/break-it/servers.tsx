/** A row of buttons for each server, some for all of them, and whether a quorum is left. */
import type { JSX } from "preact";
import type { ProgressResponse, Reach, TrialServer } from "../../../src/api/gen/trial_pb.js";
import { Pebbles } from "../../parts/pebbles.js";
import { type Part, ServerGlyph } from "../../parts/server-glyph.js";
import { choicesOf, type Fault, isBroken, presetsOf } from "./presets.js";

type Props = { readonly now: ProgressResponse; readonly onFault: (fault: Fault) => void };

export function Servers({ now: { servers, reach }, onFault }: Props): JSX.Element {
  return (
    <section aria-labelledby="break-servers">
      <div class="row head">
        <h2 id="break-servers">Servers</h2>
        <span class="push" />
        {presetsOf(servers).map((preset) => (
          <button type="button" key={preset.label} disabled={!preset.isPossible} onClick={() => onFault(preset)}>
            {preset.label}
          </button>
        ))}
        <button type="button" disabled={!servers.some(isBroken)} onClick={() => onFault({ kind: "undo", servers: [] })}>
          Undo everything
        </button>
      </div>
      <ul>
        {servers.map((server) => (
          <Row key={server.number} server={server} onFault={onFault} />
        ))}
      </ul>
      {reach !== undefined && <Quorum reach={reach} />}
    </section>
  );
}

function partOf({ process, cutOff, coordinates, votes }: TrialServer): Part {
  if (process !== "running") {
    return process === "paused" ? "paused" : "no answer";
  }
  return cutOff && !coordinates ? "cut off" : coordinates ? "coordinates" : votes ? "votes" : "no vote";
}

function Row({ server, onFault }: { readonly server: TrialServer; readonly onFault: Props["onFault"] }): JSX.Element {
  const part = partOf(server);
  const isWell = server.process === "running" && !server.cutOff;
  const state = [server.process === "ended" ? "ended" : part, ...(server.cutOff && part !== "cut off" ? ["cut off"] : [])].join(", ");
  return (
    <li class={part === "coordinates" ? "coordinates" : ""}>
      <span class="server">
        <ServerGlyph part={part} />
        <span class="strong">Server {server.number}</span> <span class={isWell ? "soft" : "fire"}>{state}</span>
      </span>
      {choicesOf(server).map(({ isPossible, isOn, label, ...fault }) => (
        <button
          type="button"
          key={label}
          class={isOn === true ? "hot" : ""}
          disabled={!isPossible}
          aria-label={`${label}: server ${server.number}`}
          onClick={() => onFault(fault)}
        >
          {label}
        </button>
      ))}
    </li>
  );
}

function Quorum({ reach: { connected, voters, needed } }: { readonly reach: Reach }): JSX.Element {
  const goesOn = connected >= needed;
  return (
    <div class="quorum">
      <Pebbles have={connected} of={voters} />
      <p>
        <span class={goesOn ? "" : "fire strong"}>
          {connected} of {voters} voters can talk to each other, {needed} {needed === 1 ? "is" : "are"} needed.
        </span>{" "}
        {goesOn ? "It goes on." : "Writes wait. Bring a server back."}
      </p>
    </div>
  );
}
