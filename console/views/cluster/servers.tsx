/** The servers as a table, one row beside each line of the diagram. */
import type { JSX } from "preact";
import type { ServerRow } from "../../../src/api/operator/gather.ts";
import { useCluster } from "../../members/context.ts";
import { countText } from "../../parts/format.ts";
import { coordinatorOf, partOf, ServerGlyph } from "../../parts/server-glyph.tsx";

/** `former`: servers of the diagram that are no members any more. They come first, as their lines do. */
export function Servers({ former = [] }: { readonly former?: readonly bigint[] }): JSX.Element {
  const rows = useCluster()?.rows ?? [];
  const coordinator = coordinatorOf(rows);
  return (
    <table class="servers">
      <thead>
        <tr>
          <th>Server</th>
          <th class="number" title="Round and server: the highest ballot that this server promised">
            Ballot
          </th>
          <th class="number" title="The end of the decided log, as this server knows it">
            Decided slot
          </th>
        </tr>
      </thead>
      <tbody>
        {former.map((replicaId) => (
          <tr key={String(replicaId)}>
            <td class="former soft">Server {String(replicaId)} was removed or replaced</td>
            <td />
            <td />
          </tr>
        ))}
        {rows.map((row) => (
          <Server key={`${row.replicaId} ${row.paxosAddress}`} {...{ row, coordinator }} />
        ))}
      </tbody>
    </table>
  );
}

function Server({ row, coordinator }: { readonly row: ServerRow; readonly coordinator: ServerRow | undefined }): JSX.Element {
  const { status, replicaId, endpoint, paxosAddress } = row;
  const part = partOf(row, coordinator);
  return (
    <tr class={part === "coordinates" ? "coordinates" : ""}>
      <td>
        <div class="server">
          <ServerGlyph part={part} />
          <div>
            <span class="strong">Server {replicaId === 0 ? "?" : replicaId}</span>{" "}
            <span class={part === "no answer" || part === "cut off" ? "fire strong" : "soft"}>{part}</span>
            <small class="soft">{endpoint === "" ? paxosAddress : endpoint}</small>
          </div>
        </div>
      </td>
      <td class="number small soft">{status?.ballot ?? "–"}</td>
      <td class="number small">{status === undefined ? "–" : countText(status.decidedSlot)}</td>
    </tr>
  );
}
