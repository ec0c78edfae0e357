/**
 * Renders `synod status` as a table, comma-separated lines or JSON. A narrow terminal gets two tables, or blocks. It must never judge the
 * cluster's health.
 */

import type { StatusResponse } from "../../api/gen/admin_pb.ts";
import type { ServerRow } from "../../api/operator/gather.ts";
import type { Health } from "../../api/operator/health.ts";
import { explain, type Verdict } from "../../api/operator/verdict.ts";
import { formatBytes, formatDuration } from "../../base/quantities.ts";
import { asTyped } from "../../terminal/as-typed.ts";
import { type Paint, renderTable, width } from "../../terminal/output/table.ts";
import { harmless } from "../../terminal/output/text.ts";

export type StatusView = {
  readonly format: "table" | "simple" | "json";
  /** Columns of the terminal; undefined if there is none. */
  readonly columns: number | undefined;
  readonly paint: Paint;
};

type Cell = { readonly heading: string; readonly text: string; readonly style?: Parameters<Paint>[1] | undefined };

const NOTHING = "-";
const WHO: ReadonlySet<string> = new Set(["ID", "ENDPOINT", "PAXOS", "ROLE", "BALLOT", "COORDINATOR"]);
const NUMBERS: ReadonlySet<string> = new Set(["ID", "DECIDED", "APPLIED", "LAG", "DISK", "MEMORY", "UPTIME"]);

/** The lines for stdout. */
export function renderStatus(rows: readonly ServerRow[], health: Health, view: StatusView): string {
  switch (view.format) {
    case "json":
      return renderJson(rows, health);
    case "simple":
      return rows
        .map(
          (row) =>
            `${cells(row)
              .filter((cell) => cell.heading !== "VERSION") // scripts count on the fields of these lines
              .map((cell) => cell.text)
              .join(", ")}\n`,
        )
        .join("");
    case "table":
      return renderPeople(rows, health, view);
  }
}

function renderPeople(rows: readonly ServerRow[], health: Health, view: StatusView): string {
  const table = rows.map((row) => cells(row).map((cell) => painted(cell, view.paint)));
  const whole = tableOf(table, () => true);
  // Two tables of half the width: identities above, states below.
  const halves = `${tableOf(table, (heading) => WHO.has(heading))}\n${tableOf(table, (heading) => heading === "ID" || !WHO.has(heading))}`;
  const blocks = table.map(block).join("\n");
  const fits = (text: string): boolean => text.split("\n").every((line) => width(line) <= (view.columns ?? Number.POSITIVE_INFINITY));
  const body = [whole, halves].find(fits) ?? blocks;
  const style = health.state === "healthy" ? "green" : health.state === "degraded" ? "yellow" : "red";
  const verdict = explain(rows);
  const adviceLines = advice(verdict, rows, health);
  const others = health.notes.filter((note) => adviceLines.length === 0 || note !== verdict.remedy);
  const notes = [...adviceLines, ...health.members, ...others].map((note) => `  ${harmless(asTyped(note))}\n`).join("");
  return `${body}\n${view.paint(harmless(health.summary), style)}\n${notes}`;
}

/** Servers chose these texts, so they must bring no colours of their own. */
function painted({ heading, text, style }: Cell, paint: Paint): Cell {
  return { heading, text: style === undefined ? harmless(text) : paint(harmless(text), style) };
}

const URGENCY = { none: "", later: "Not urgent. ", now: "Urgent. " } as const;

/** The headline of the web page; nothing if all is well, and every server has told its status. */
function advice({ headline, remedy, urgency }: Verdict, rows: readonly ServerRow[], health: Health): readonly string[] {
  return health.state === "healthy" && rows.every(({ status }) => status !== undefined)
    ? []
    : [headline, ...(remedy === "" ? [] : [`${URGENCY[urgency]}${remedy}`])];
}

/** The columns whose heading is wanted. */
function tableOf(table: ReadonlyArray<readonly Cell[]>, isWanted: (heading: string) => boolean): string {
  const headings = (table[0] ?? []).map((cell) => cell.heading).filter(isWanted);
  const right = headings.flatMap((heading, index) => (NUMBERS.has(heading) ? [index] : []));
  const wanted = table.map((row) => row.filter((cell) => isWanted(cell.heading)).map((cell) => cell.text));
  return renderTable(headings, wanted, right);
}

function block(row: readonly Cell[]): string {
  const widest = Math.max(...row.map((cell) => cell.heading.length));
  return row.map((cell) => `${cell.heading.toLowerCase().padEnd(widest)}  ${cell.text}\n`).join("");
}

/** The columns, in the order in which a person reads them. */
function cells(row: ServerRow): readonly Cell[] {
  const { status } = row;
  const show = (text: (answer: StatusResponse) => string): string => (status === undefined ? NOTHING : text(status) || NOTHING);
  const ids = idsByAddress(row);
  return [
    { heading: "ID", text: row.replicaId === 0 ? NOTHING : String(row.replicaId) },
    { heading: "ENDPOINT", text: row.endpoint || NOTHING },
    { heading: "PAXOS", text: row.paxosAddress || NOTHING },
    { heading: "ROLE", ...roleOf(row) },
    { heading: "BALLOT", text: show((answer) => answer.ballot) },
    { heading: "COORDINATOR", text: show((answer) => answer.coordinator) },
    { heading: "DECIDED", text: show((answer) => String(answer.decidedSlot)) },
    { heading: "APPLIED", text: show((answer) => String(answer.appliedSlot)) },
    { heading: "LAG", text: show((answer) => String(answer.lag)) },
    { heading: "LIVE", text: show((answer) => shortList(answer.live, ids)) },
    { heading: "VOTERS", text: show((answer) => answer.voters.map(({ replicaId }) => String(replicaId)).join(" ")) },
    { heading: "DISK", text: show((answer) => formatBytes(Number(answer.diskBytes))) },
    { heading: "MEMORY", text: show((answer) => formatBytes(Number(answer.memoryBytes))) },
    { heading: "UPTIME", text: show((answer) => formatDuration(Number(answer.uptimeMs))) },
    { heading: "VERSION", text: show((answer) => answer.version) },
  ];
}

function roleOf({ status, refusal }: ServerRow): Omit<Cell, "heading"> {
  if (status === undefined) {
    return refusal === undefined ? { text: "no answer", style: "red" } : { text: refusal, style: "yellow" };
  }
  return { text: status.role, style: status.role === "coordinator" ? "bold" : undefined };
}

/** Replica ids by address. A list of ids fits into a column; a list of addresses does not. */
function idsByAddress(row: ServerRow): ReadonlyMap<string, number> {
  const ids = new Map<string, number>();
  for (const { paxosAddress, replicaId } of [...(row.status?.voters ?? []), ...(row.status?.members ?? [])]) {
    // A lost disk and its successor share an address, and the newer one answers there.
    ids.set(paxosAddress, Math.max(Number(replicaId), ids.get(paxosAddress) ?? 0));
  }
  if (row.replicaId !== 0) {
    ids.set(row.paxosAddress, row.replicaId);
  }
  return ids;
}

/** `1 2 3 5`: ids in order, and in full the addresses that have none yet. */
function shortList(addresses: readonly string[], ids: ReadonlyMap<string, number>): string {
  const known = addresses.flatMap((address) => (ids.get(address) || undefined) ?? []).sort((a, b) => a - b);
  const unknown = addresses.filter((address) => !ids.get(address)).sort();
  return [...known.map(String), ...unknown].join(" ");
}

function renderJson(rows: readonly ServerRow[], health: Health): string {
  const servers = rows.map((row) => {
    const { $typeName: _, $unknown: __, ...fields } = row.status ?? { $typeName: "", $unknown: [] };
    return {
      endpoint: row.endpoint,
      paxosAddress: row.paxosAddress,
      answers: row.status !== undefined,
      error: row.error ?? null,
      refusal: row.refusal,
      ...fields,
    };
  });
  const plain = (key: string, value: unknown): unknown => {
    if (typeof value === "bigint") {
      return Number(value);
    }
    return key === "$typeName" || key === "$unknown" ? undefined : value;
  };
  return `${JSON.stringify({ state: health.state, summary: health.summary, members: health.members, notes: health.notes, servers }, plain, 2)}\n`;
}
