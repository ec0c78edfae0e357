/** The happenings of all servers as one list. */
import type { Happening } from "../../../src/api/gen/recording_pb.ts";

/** Servers notice a change of the members within this time of each other, and tell it in the same words. */
const SAME_MS = 5000;

export type Event = { readonly atMs: number; readonly text: string };

/** How a server begins a line that is only its own view. */
const REPORT = /^Server (\d+) reports: /;

/** The newest `many`, the newest first, each told once. Servers that report the same are named together. */
export function newestOf(lists: Iterable<readonly Happening[]>, many: number): readonly Event[] {
  const all = [...lists]
    .flat()
    .map(({ atMs, text }) => ({ atMs: Number(atMs), text }))
    .sort((a, b) => b.atMs - a.atMs);
  const told: Array<Event & { readonly servers: Set<number> }> = [];
  for (const { atMs, text: line } of all) {
    const text = line.replace(REPORT, "");
    const servers = REPORT.exec(line)?.slice(1).map(Number) ?? [];
    const same = told.find((one) => one.text === text && one.atMs - atMs < SAME_MS);
    if (same === undefined && told.length < many) {
      told.push({ atMs, text, servers: new Set(servers) });
    }
    for (const server of servers) {
      same?.servers.add(server);
    }
  }
  return told.map(({ atMs, text, servers }) => ({ atMs, text: `${reportersText([...servers].sort((a, b) => a - b))}${text}` }));
}

function reportersText(servers: readonly number[]): string {
  if (servers.length === 0) {
    return "";
  }
  return servers.length === 1 ? `Server ${servers[0]} reports: ` : `Servers ${servers.join(", ")} report: `;
}
