/** Renders members and changes as a table, comma-separated lines or JSON. It must never ask a server. */

import type { Member, StatusResponse } from "../../api/gen/admin_pb.ts";
import { configurationLine, memberNote, membersOf } from "../../api/operator/members.ts";
import { asTyped } from "../../terminal/as-typed.ts";
import type { Line } from "../../terminal/output/print.ts";
import { type Paint, renderTable } from "../../terminal/output/table.ts";
import { harmless } from "../../terminal/output/text.ts";

export type MembersFormat = "table" | "simple" | "json";

/** The members as one server knows them. */
export function renderMembers(view: StatusResponse, format: MembersFormat, paint: Paint): readonly Line[] {
  const { configuration } = view;
  const blocked = asTyped(view.blocked);
  if (format === "json") {
    const json = JSON.stringify({
      epoch: Number(configuration?.epoch ?? 0n),
      slot: Number(configuration?.slot ?? 0n),
      tieBreak: Number(configuration?.tieBreak ?? 0n),
      settled: configuration?.settled ?? null,
      level: view.level,
      quorum: view.quorum,
      blocked,
      members: membersOf(view).map(memberJson),
    });
    return [json];
  }
  const rows = membersOf(view).map((member) => row(view, member));
  if (format === "simple") {
    return rows.map((cells) => cells.join(", "));
  }
  const table = renderTable(["ID", "PAXOS", "CLIENT", "KIND", "ANSWERS", "LAG", "NOTE"], rows, [0, 5]);
  return [table, asTyped(configurationLine(view)), ...(blocked === "" ? [] : [{ painted: paint(harmless(blocked), "red") }])];
}

/** The output of a completed change: its description and the resulting voters. */
export function renderChange(
  done: { readonly text: string; readonly slot: number; readonly settled: boolean; readonly view: StatusResponse },
  format: MembersFormat,
): string {
  if (format !== "json") {
    return `${done.text}\n${configurationLine(done.view)}`;
  }
  const members = membersOf(done.view).map(memberJson);
  return JSON.stringify({ result: "OK", text: done.text, slot: done.slot, settled: done.settled, members });
}

function row(view: StatusResponse, member: Member): string[] {
  const lag = member.replicaId === view.replicaId ? "0" : member.live && member.lag !== undefined ? String(member.lag) : "-";
  return [
    String(member.replicaId),
    member.paxosAddress,
    member.clientAddress || "-",
    member.kind,
    member.live ? "yes" : "no",
    lag,
    asTyped(memberNote(view, member)),
  ];
}

function memberJson({
  replicaId,
  name,
  paxosAddress,
  clientAddress,
  kind,
  electable,
  live,
  lag,
  version,
  levelMax,
  coordinatorPriority,
}: Member) {
  return {
    replicaId: Number(replicaId),
    name,
    paxosAddress,
    clientAddress,
    kind,
    electable,
    live,
    lag: lag === undefined ? null : Number(lag),
    version,
    levelMax,
    ...(coordinatorPriority > 0 && { coordinatorPriority }),
  };
}
