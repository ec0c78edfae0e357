/** The first sentences of the page: what is wrong, what clients notice, what to do, and whether it is urgent. */
import type { JSX } from "preact";
import { explain } from "../../../src/api/operator/verdict.ts";
import type { Cluster } from "../../members/members.ts";
import { coordinatorOf } from "../../parts/server-glyph.tsx";

const TO_DO = { none: "To do", later: "Not urgent", now: "Do this now" } as const;

export function VerdictView({ cluster }: { readonly cluster: Cluster }): JSX.Element {
  const { rows, health } = cluster;
  const { headline, clients, data, remedy, urgency, otherwise } = explain(rows);
  if (remedy === "" && urgency === "none") {
    const answering = rows.filter(({ status }) => status !== undefined).length;
    const coordinator = coordinatorOf(rows);
    const who = coordinator === undefined ? "" : ` Server ${coordinator.replicaId} coordinates.`;
    return (
      <div class="verdict">
        <h1>{cluster.slow.length > 0 ? "Answers are slow." : headline}</h1>
        <p class="soft">
          {answering} of {rows.length} servers answer.{who} {data} {slowText(cluster)}
        </p>
      </div>
    );
  }
  return (
    <div class={`verdict trouble ${health.state}`}>
      <h1>{headline}</h1>
      <dl>
        <dt>Clients</dt>
        <dd>{clients}</dd>
        <dt>Data</dt>
        <dd>{data}</dd>
        <dt class="strong">{TO_DO[remedy === "" ? "none" : urgency]}</dt>
        <dd>
          <span class="strong">{remedy === "" ? "Nothing: wait a moment." : remedy}</span>
          {otherwise !== "" && <p class="soft">{otherwise}</p>}
        </dd>
      </dl>
      {cluster.slow.length > 0 && <p class="soft">{slowText(cluster)}</p>}
    </div>
  );
}

function slowText({ rows, slow }: Cluster): string {
  const ids = rows.flatMap(({ endpoint, replicaId }) => (slow.includes(endpoint) ? [replicaId] : []));
  if (ids.length === 0) {
    return "";
  }
  const who = ids.length === 1 ? `Server ${ids[0]} answers` : `Servers ${ids.join(", ")} answer`;
  return `${who} this page slowly: it shows the last known state.`;
}
