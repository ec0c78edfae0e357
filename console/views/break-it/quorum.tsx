/** Whether a quorum is left, and whether writes go on. It must never infer the second from the first: only the test client knows. */
import type { JSX } from "preact";
import { tieBreakOf } from "../../../src/api/operator/members.ts";
import { millisText } from "../../../src/base/quantities.ts";
import { Pebbles } from "../../parts/pebbles.tsx";
import { type Reach, reachOf } from "./reach.ts";
import { sideOf, type Targets } from "./targets.ts";

/** Writes count as stopped once none was answered for this long. */
const STOPPED_MS = 500;

/** `waitsMs`: how long no write of the test client has been answered. */
export function Quorum({ all, waitsMs }: { readonly all: Targets; readonly waitsMs: number }): JSX.Element | null {
  const { view } = all;
  if (view === undefined || view.voters.length === 0) {
    return null;
  }
  const reach = reachOf(view, (voter) => sideOf(all, voter));
  const { connected, voters, needed } = reach;
  const tieBreak = voters % 2 === 0 ? tieBreakOf(view) : undefined;
  return (
    <div class="quorum">
      <Pebbles have={connected} of={voters} needed={needed} />
      <p>
        <span class={connected >= needed ? "" : "fire strong"}>{reachText(reach)}</span>
        {tieBreak !== undefined && ` Server ${tieBreak} breaks ties.`} {writesText(connected >= needed, waitsMs)}
      </p>
    </div>
  );
}

function reachText({ connected, voters, needed }: Reach): string {
  if (voters === 1) {
    return connected === 1 ? "The only voter runs." : "The only voter does not answer.";
  }
  const group = connected < 2 ? `No two of the ${voters} voters` : `${connected} of ${voters} voters`;
  return `${group} can talk to each other, ${needed} ${needed === 1 ? "is" : "are"} needed.`;
}

function writesText(hasQuorum: boolean, waitsMs: number): string {
  if (waitsMs < STOPPED_MS) {
    return hasQuorum ? "It goes on." : "";
  }
  return hasQuorum
    ? `But the test client has had no write answered for ${millisText(waitsMs)}.`
    : "Writes wait until enough voters are back.";
}
