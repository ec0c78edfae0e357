/** The members as a table, with what can be done to each. */
import type { JSX } from "preact";
import type { Member, StatusResponse } from "../../../src/api/gen/admin_pb.ts";
import type { ServerRow } from "../../../src/api/operator/gather.ts";
import { memberNote, membersOf } from "../../../src/api/operator/members.ts";
import type { Cluster } from "../../members/members.ts";
import { sizeText, spanText } from "../../parts/format.ts";
import { coordinatorOf, type Part, partOf, ServerGlyph } from "../../parts/server-glyph.tsx";
import type { Changes } from "./use-changes.ts";

type Props = {
  readonly cluster: Cluster;
  /** The status from the coordinator or, without one, from the most advanced server. */
  readonly view: StatusResponse;
  readonly changes: Changes;
  /** Asks whether this member shall be removed. */
  readonly onLeave: (replicaId: bigint) => void;
};

export function Servers(props: Props): JSX.Element {
  return (
    <table>
      <thead>
        <tr>
          <th>Server</th>
          <th class="wide">Address for servers</th>
          <th>Role</th>
          <th class="wide">Version</th>
          <th class="number wide">Disk</th>
          <th class="number wide">Memory</th>
          <th class="number wide">Up</th>
          {props.changes.isOffered && (
            <th>
              <span class="aloud">Change</span>
            </th>
          )}
        </tr>
      </thead>
      <tbody>
        {membersOf(props.view).map((member) => (
          <Server key={String(member.replicaId)} member={member} {...props} />
        ))}
      </tbody>
    </table>
  );
}

function Server({ member, ...props }: Props & { readonly member: Member }): JSX.Element {
  const { cluster, changes, onLeave } = props;
  const { replicaId, paxosAddress, clientAddress } = member;
  const row = cluster.rows.find((one) => BigInt(one.replicaId) === replicaId);
  const { part, note } = stateOf(member, row, props);
  const status = row?.status;
  return (
    <tr>
      <td>
        <div class="server">
          <ServerGlyph part={part} />
          <div>
            <span class="strong">Server {String(replicaId)}</span>
            <small class="soft">{clientAddress === "" ? "not heard from yet" : clientAddress}</small>
          </div>
        </div>
      </td>
      <td class="wide mono">{paxosAddress}</td>
      <td class="role">
        <span class={part === "no answer" || part === "cut off" ? "fire strong" : ""}>{part}</span>
        {note !== "" && <small class="soft">{note}</small>}
      </td>
      <td class="wide">{status?.version || member.version || "–"}</td>
      <td class="number wide">{status === undefined ? "–" : sizeText(Number(status.diskBytes))}</td>
      <td class="number wide">{status === undefined ? "–" : sizeText(Number(status.memoryBytes))}</td>
      <td class="number wide">{status === undefined ? "–" : spanText(Number(status.uptimeMs))}</td>
      {changes.isOffered && (
        <td>
          <Buttons {...{ member, changes, onLeave }} />
        </td>
      )}
    </tr>
  );
}

function Buttons({ member, changes, onLeave }: Pick<Props, "changes" | "onLeave"> & { readonly member: Member }): JSX.Element {
  const { replicaId, kind, live, disk } = member;
  return (
    <div class="row changes">
      {kind === "observer" && live && disk === "" && !isBehind(member) && (
        <button type="button" disabled={changes.isBusy} aria-label={`Promote server ${replicaId}`} onClick={() => changes.promote(member)}>
          Promote
        </button>
      )}
      <button type="button" disabled={changes.isBusy} aria-label={`Remove… server ${replicaId}`} onClick={() => onLeave(replicaId)}>
        Remove…
      </button>
    </div>
  );
}

function isBehind({ lag, behind }: Member): boolean {
  return lag === undefined || behind;
}

/** The part of a member, and a note on it. Of one that the page cannot ask, they tell what `view` knows. */
function stateOf(member: Member, row: ServerRow | undefined, { cluster, view }: Props): { readonly part: Part; readonly note: string } {
  if (row?.refusal === "not asked" && member.live) {
    const part = member.paxosAddress === view.coordinator ? "coordinates" : member.kind === "voter" ? "votes" : "no vote";
    return { part, note: memberNote(view, member) || "the others hear it; this page cannot ask it" };
  }
  const part = row === undefined ? "no answer" : partOf(row, coordinatorOf(cluster.rows));
  if (row !== undefined && cluster.slow.includes(row.endpoint)) {
    return { part, note: "answers slowly: this is its last known state" };
  }
  // `view` takes a server that it does not hear for silent, although this page hears it.
  if (part === "starting" || (row?.status !== undefined && !member.live)) {
    return { part, note: member.absence };
  }
  const catchesUp = part === "no vote" && view.role === "coordinator" && member.disk === "" && isBehind(member);
  return { part, note: catchesUp ? "catches up" : memberNote(view, member) };
}
