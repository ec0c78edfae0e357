/**
 * The servers of the cluster, and how to change them.
 * Each change is explained before the click; the coordinator decides whether it is allowed.
 */
import type { JSX } from "preact";
import { useRef, useState } from "preact/hooks";
import type { StatusResponse } from "../../../src/api/gen/admin_pb.ts";
import { newest } from "../../../src/api/operator/diagnosis.ts";
import { withAllRestrictions } from "../../../src/api/operator/join-command.ts";
import { configurationLine, isQuorumIn, membersOf } from "../../../src/api/operator/members.ts";
import { explain } from "../../../src/api/operator/verdict.ts";
import { useCluster, useMembers } from "../../members/context.ts";
import type { Cluster } from "../../members/members.ts";
import { NeedsRoot, ReadOnly } from "../../parts/read-only.tsx";
import { coordinatorOf } from "../../parts/server-glyph.tsx";
import { Addition } from "./addition.tsx";
import { Handover } from "./handover.tsx";
import { Removal } from "./removal.tsx";
import { Servers } from "./servers.tsx";
import { type Changes, useChanges } from "./use-changes.ts";
import "./members.css";

export function MembersView(): JSX.Element {
  const cluster = useCluster();
  const { identity } = useMembers();
  const rows = cluster?.rows ?? [];
  const answers = rows.flatMap(({ status }) => status ?? []);
  const view = coordinatorOf(rows)?.status ?? newest(answers);
  const outcome = useRef<HTMLParagraphElement>(null);
  // The button that began a change may be gone after it.
  const changes = useChanges(view, () => outcome.current?.focus());
  return (
    <div class="wrap members">
      <h1>Members</h1>
      <ReadOnly />
      <NeedsRoot what="Changing the members" />
      {cluster === undefined || view === undefined ? <NoStatus cluster={cluster} /> : <Roster {...{ cluster, view, changes }} />}
      <p ref={outcome} role="status" tabIndex={-1} class={changes.hasFailed ? "outcome note hot" : "outcome"}>
        {changes.outcome}
      </p>
      {view !== undefined && isQuorumIn(view, ({ live }) => live) && !identity.isLimited && (
        <Addition view={withAllRestrictions(view, answers)} />
      )}
    </div>
  );
}

function NoStatus({ cluster }: { readonly cluster: Cluster | undefined }): JSX.Element {
  if (cluster === undefined) {
    return <p class="soft">Asking the servers ...</p>;
  }
  const { headline, remedy } = explain(cluster.rows);
  return (
    <p class="note hot" role="alert">
      <span class="strong">{headline}</span> {remedy}
    </p>
  );
}

type RosterProps = { readonly cluster: Cluster; readonly view: StatusResponse; readonly changes: Changes };

function Roster({ cluster, view, changes }: RosterProps): JSX.Element {
  /** The open question: who takes over, or whether the member with this id leaves. */
  const [question, setQuestion] = useState<"handover" | bigint>();
  const leaver = membersOf(view).find(({ replicaId }) => replicaId === question);
  const successors = membersOf(view).filter(
    ({ kind, live, disk, paxosAddress }) => kind === "voter" && live && disk === "" && paxosAddress !== view.coordinator,
  );
  const onClose = (): void => setQuestion(undefined);
  return (
    <>
      <Servers {...{ cluster, view, changes, onLeave: setQuestion }} />
      <div class="row below">
        <p class="small soft">{configurationLine(view)}</p>
        {changes.isOffered && successors.length > 0 && (
          <button type="button" class="push" disabled={changes.isBusy} onClick={() => setQuestion("handover")}>
            Hand over…
          </button>
        )}
      </div>
      {question === "handover" && <Handover successors={successors} onChoose={changes.handOver} onClose={onClose} />}
      {leaver !== undefined && <Removal view={view} member={leaver} onRemove={changes.remove} onClose={onClose} />}
    </>
  );
}
