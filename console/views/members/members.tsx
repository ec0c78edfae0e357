/**
 * The servers of the cluster, and how to change them.
 * Each change is explained before the click; the coordinator decides whether it is allowed.
 */
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { newest } from "../../../src/api/operator/diagnosis.js";
import { withAllRestrictions } from "../../../src/api/operator/join-command.js";
import { configurationLine, membersOf } from "../../../src/api/operator/members.js";
import { useCluster } from "../../members/context.js";
import { NeedsRoot, ReadOnly } from "../../parts/read-only.js";
import { coordinatorOf } from "../../parts/server-glyph.js";
import { Addition } from "./addition.js";
import { Removal } from "./removal.js";
import { Servers } from "./servers.js";
import { useChanges } from "./use-changes.js";
import "./members.css";

export function MembersView(): JSX.Element {
  const cluster = useCluster();
  const rows = cluster?.rows ?? [];
  const coordinator = coordinatorOf(rows);
  const answers = rows.flatMap(({ status }) => status ?? []);
  const view = coordinator?.status ?? newest(answers);
  const changes = useChanges(view);
  const [leaving, setLeaving] = useState<bigint>();
  const member = view === undefined ? undefined : membersOf(view).find(({ replicaId }) => replicaId === leaving);
  return (
    <div class="wrap members">
      <h1>Members</h1>
      <ReadOnly />
      <NeedsRoot what="Changing the members" />
      {view === undefined ? (
        <p class={cluster === undefined ? "soft" : "note hot"}>
          {cluster === undefined ? "Asking the servers ..." : "No server answers. Start one."}
        </p>
      ) : (
        <>
          <Servers {...{ rows, coordinator, view, changes, leaving, onLeave: setLeaving }} />
          <p class="small soft">{configurationLine(view)}</p>
          {member !== undefined && (
            <Removal
              key={String(leaving)}
              {...{ view, member }}
              onKeep={() => setLeaving(undefined)}
              onRemove={() => {
                setLeaving(undefined);
                changes.remove(member);
              }}
            />
          )}
          <p role="status" class={changes.outcome.isProblem ? "note hot" : ""}>
            {changes.outcome.text}
          </p>
          <Addition view={withAllRestrictions(view, answers)} />
        </>
      )}
    </div>
  );
}
