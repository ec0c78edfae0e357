/** The locks, watches and leases of all servers' clients. Servers are polled only while the view is visible. */
import type { JSX } from "preact";
import { Clients } from "../../../src/gen/clients_pb.js";
import { useCluster, useMembers } from "../../members/context.js";
import { usePoll } from "../../members/poll.js";
import { coordinatorOf } from "../../parts/server-glyph.js";
import { joined } from "./joined.js";
import { Leases } from "./leases.js";
import { Locks } from "./locks.js";
import { Watches } from "./watches.js";
import "./clients.css";

const EVERY_MS = 1000;

export function ClientsView(): JSX.Element {
  const members = useMembers();
  const rows = useCluster()?.rows;
  const { value: now } = usePoll(
    EVERY_MS,
    async (signal) => {
      const answering = rows?.filter(({ status }) => status !== undefined) ?? [];
      // Only the coordinator knows how much time leases have left.
      const first = coordinatorOf(answering)?.endpoint ?? members.via;
      const answers = answering.map(({ endpoint }) =>
        members.askAt(endpoint, Clients.method.list, { watchesOnly: endpoint !== first }, { timeoutMs: EVERY_MS, signal }).then(
          (answer) => [{ endpoint, answer }],
          () => [], // it died a moment ago; the next status says so
        ),
      );
      return joined((await Promise.all(answers)).flat());
    },
    rows === undefined ? "" : "known",
  );
  return (
    <div class="wrap clients">
      <h1>Clients: locks, watches, leases</h1>
      {now !== undefined && rows !== undefined && (
        <>
          <Locks now={now} />
          <Watches now={now} />
          <Leases now={now} />
        </>
      )}
    </div>
  );
}
