/** The members as a table, with what can be done to each. */
import type { JSX } from "preact";
import type { Member, StatusResponse } from "../../../src/api/gen/admin_pb.js";
import type { ServerRow } from "../../../src/api/operator/gather.js";
import { memberNote, membersOf, tieBreakOf } from "../../../src/api/operator/members.js";
import { sizeText, spanText } from "../../parts/format.js";
import { partOf, ServerGlyph } from "../../parts/server-glyph.js";
import type { Changes } from "./use-changes.js";

type Props = {
  readonly rows: readonly ServerRow[];
  readonly coordinator: ServerRow | undefined;
  /** The status from the coordinator or, without one, from the most advanced server. */
  readonly view: StatusResponse;
  readonly changes: Changes;
  /** The member whose removal awaits confirmation. */
  readonly leaving: bigint | undefined;
  readonly onLeave: (replicaId: bigint | undefined) => void;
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
          <th>
            <span class="aloud">Change</span>
          </th>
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

function Server({ member, rows, coordinator, view, changes, leaving, onLeave }: Props & { readonly member: Member }): JSX.Element {
  const { replicaId, paxosAddress, clientAddress, kind } = member;
  const row = rows.find((one) => BigInt(one.replicaId) === replicaId);
  const part = row === undefined ? "no answer" : partOf(row, coordinator);
  const status = row?.status;
  const isLeaving = leaving === replicaId;
  const note = memberNote(view, member);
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
      <td>
        <span class={part === "no answer" || part === "cut off" ? "fire strong" : ""}>{part}</span>
        {replicaId === tieBreakOf(view) && ", breaks ties"}
        {note !== "" && <small class="soft">{note}</small>}
      </td>
      <td class="wide">{status?.version || member.version || "–"}</td>
      <td class="number wide">{status === undefined ? "–" : sizeText(Number(status.diskBytes))}</td>
      <td class="number wide">{status === undefined ? "–" : sizeText(Number(status.memoryBytes))}</td>
      <td class="number wide">{status === undefined ? "–" : spanText(Number(status.uptimeMs))}</td>
      <td>
        <div class="row changes">
          {row !== undefined && row === coordinator && (
            <button type="button" disabled={!changes.isOpen} onClick={changes.handOver}>
              Hand over
            </button>
          )}
          {kind === "observer" && member.live && (
            <button type="button" disabled={!changes.isOpen} onClick={() => changes.promote(member)}>
              Promote
            </button>
          )}
          <button
            type="button"
            disabled={!changes.isOpen}
            aria-expanded={isLeaving}
            aria-label={`Remove… server ${replicaId}`}
            onClick={() => onLeave(isLeaving ? undefined : replicaId)}
          >
            Remove…
          </button>
        </div>
      </td>
    </tr>
  );
}
