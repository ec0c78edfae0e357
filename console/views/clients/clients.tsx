/** The load, locks, watches and leases of all servers' clients. Servers are polled only while the view is visible. */
import type { JSX } from "preact";
import { Clients } from "../../../src/api/gen/clients_pb.js";
import { useCluster, useMembers } from "../../members/context.js";
import { useNews } from "../../members/news.js";
import { NeedsRoot } from "../../parts/read-only.js";
import { coordinatorOf } from "../../parts/server-glyph.js";
import { Callers } from "./callers.js";
import { joined } from "./joined.js";
import { Leases } from "./leases.js";
import { Locks } from "./locks.js";
import { Watches } from "./watches.js";
import "./clients.css";

const EVERY_MS = 1000;

export function ClientsView(): JSX.Element {
  const { user, isRoot } = useMembers().identity;
  return (
    <div class="wrap clients">
      <h1>Clients: callers, locks, watches, leases</h1>
      {user === "" || isRoot ? (
        <>
          <Callers />
          <Lists />
        </>
      ) : (
        <NeedsRoot what="This view shows the keys of all users, so it" />
      )}
    </div>
  );
}

function Lists(): JSX.Element | null {
  const members = useMembers();
  const answering = useCluster()?.rows.filter(({ status }) => status !== undefined) ?? [];
  // Only the coordinator knows how much time leases have left.
  const first = coordinatorOf(answering)?.endpoint ?? members.via;
  const { news } = useNews(EVERY_MS, async (endpoint) => {
    const watchesOnly = endpoint !== first;
    return { endpoint, watchesOnly, answer: await members.askAt(endpoint, Clients.method.list, { watchesOnly }) };
  });
  const told = answering.flatMap(({ endpoint }) => news.get(endpoint) ?? []);
  const full = told.filter(({ watchesOnly }) => !watchesOnly);
  const source = full.find(({ endpoint }) => endpoint === first) ?? full[0];
  const now = source && joined(told, source.answer);
  return now === undefined ? null : (
    <>
      <Locks now={now} />
      <Watches now={now} />
      <Leases now={now} />
    </>
  );
}
