/**
 * Shows a server's role by shape as well as by colour: ring = coordinates, disc = votes, empty = no vote or no quorum, bars = stands
 * still, cross = no answer, square = runs, but tells no status.
 */
import type { JSX } from "preact";
import { isStarting, type Refusal, type ServerRow } from "../../src/api/operator/gather.ts";
import { isQuorumIn, membersOf } from "../../src/api/operator/members.ts";

export type Part = "coordinates" | "votes" | "no vote" | "no quorum" | "cut off" | "paused" | "no answer" | "starting" | Refusal;

/** `view`: the row of the coordinator, as it sees the others; undefined where there is none. */
export function partOf(row: ServerRow, view: ServerRow | undefined): Part {
  const { status, replicaId } = row;
  if (status === undefined) {
    return row.isLoading ? "starting" : (row.refusal ?? "no answer");
  }
  if (row === view) {
    return "coordinates";
  }
  const seen = view?.status ?? status;
  const isIt = (one: { readonly replicaId: bigint }): boolean => Number(one.replicaId) === replicaId;
  const voter = seen.voters.find(isIt);
  if (view !== undefined && (voter ?? membersOf(seen).find(isIt))?.live === false) {
    return isStarting(row) ? "starting" : "cut off";
  }
  if (voter === undefined) {
    return "no vote";
  }
  return view !== undefined || isQuorumIn(status, ({ live }) => live) ? "votes" : "no quorum";
}

/** The row of the server that coordinates and can write. */
export function coordinatorOf(rows: readonly ServerRow[]): ServerRow | undefined {
  return rows.find(({ status }) => status?.role === "coordinator" && status.blocked === "");
}

const CLOSED = <rect x="4.5" y="4.5" width="9" height="9" class="open" />;
const EMPTY = <circle cx="9" cy="9" r="4.5" class="open" />;
const SHAPES: Readonly<Record<Part, JSX.Element>> = {
  coordinates: (
    <>
      <circle cx="9" cy="9" r="8" class="open" />
      <circle cx="9" cy="9" r="4.4" />
    </>
  ),
  votes: <circle cx="9" cy="9" r="5" />,
  "no vote": EMPTY,
  "no quorum": EMPTY,
  "cut off": <path d="M3 9h3.5M11.5 9H15M7 5l4 8" class="open" />,
  paused: <path d="M6.5 4v10M11.5 4v10" class="open" />,
  "no answer": <path d="M5 5l8 8M13 5l-8 8" class="open" />,
  "refuses us": CLOSED,
  "not ready": CLOSED,
  "not asked": CLOSED,
  starting: CLOSED,
};

export function ServerGlyph({ part }: { readonly part: Part }): JSX.Element {
  return (
    <svg class={`glyph ${part.replace(" ", "-")}`} width="18" height="18" aria-hidden="true">
      {SHAPES[part]}
    </svg>
  );
}
