/**
 * Describes faults, clients' operations and times, for traces, demos and violations. Messages, records and effects are described
 * by src/paxos/views/describe.ts. Servers are called n1, n2, ... and clients c0, c1, ...
 */
import { unreachable } from "../../src/base/assert.ts";
import type { Input, Operation } from "../../src/linearizability/operation.ts";
import type { Naming } from "../../src/paxos/views/describe.ts";
import { FIRST_PORT } from "../scenario/addresses.ts";
import type { Fault } from "../scenario/faults.ts";
import type { Slowness } from "../scenario/scenario.ts";
import { describeTime, nameServer } from "./page-words.ts";
import { describePayload, shorten } from "./payload.ts";

export { describeOmission, describeTime, nameServer } from "./page-words.ts";

/** A window of this many milliseconds has no end. */
const FOREVER_MS = 1e8;

/** `12.043117`: seconds and microseconds. */
export function seconds(micros: number): string {
  return `${Math.floor(micros / 1_000_000)}.${String(micros % 1_000_000).padStart(6, "0")}`;
}

/** `n1 n3` for servers 0 and 2. */
export function nameServers(servers: readonly number[]): string {
  return servers.map(nameServer).join(" ");
}

/** The number of the server at `address`. */
export function serverAt(address: string): number {
  return Number(address.slice(address.lastIndexOf(":") + 1)) - FIRST_PORT;
}

/** `invariant 10`, or the name of a check. */
export function nameInvariant(invariant: string): string {
  return /^[0-9]/.test(invariant) ? `invariant ${invariant}` : invariant;
}

/** `350 ms`, `2 s`, `1.5 s`. */
function span(ms: number): string {
  return ms < 1000 ? `${ms} ms` : `${ms / 1000} s`;
}

/** Replaces the addresses of simulated servers in `text` with their names. */
export function withNames(text: string): string {
  return text
    .replace(/127\.0\.0\.1:(9\d{3})/g, (_, port: string) => nameServer(Number(port) - FIRST_PORT))
    .replace(/127\.0\.0\.1:\d{5}/g, "a client");
}

/** Makes the protocol's descriptions use the same names. */
export const NAMING: Naming = { address: withNames, replica: (replica) => nameServer(replica - 1), payload: describePayload };

/** The fields of faults whose numbers are servers. */
const SERVER_FIELDS: ReadonlySet<string> = new Set(["server", "servers", "from", "to", "order", "groups", "via", "by", "successor"]);

/** A fault in the form of a protocol message, with the names of scenario/faults.ts: `drop from=[n1] to=[n2 n3] chance=0.1`. */
export function describeFault({ kind, at: _at, forMs: _forMs, ...fields }: Fault): string {
  return `${kind} ${describeFields(fields)}`;
}

function describeFields(fields: object): string {
  const isNested = (field: unknown): field is object => field instanceof Object && !Array.isArray(field);
  return Object.entries(fields)
    .map(([name, field]) => (isNested(field) ? describeFields(field) : `${name}=${describeField(name, field)}`))
    .join(" ");
}

function describeField(name: string, field: unknown): string {
  if (Array.isArray(field)) {
    return `[${field.map((one) => describeField(name, one)).join(" ")}]`;
  }
  return typeof field === "number" && SERVER_FIELDS.has(name) ? nameServer(field) : String(field ?? "any");
}

/** One line of a schedule: `at 3.100 s for 2 s: kill server=n1`. */
export function describeScheduled(fault: Fault): string {
  const lasting = fault.forMs === 0 ? "" : fault.forMs >= FOREVER_MS ? " for good" : ` for ${span(fault.forMs)}`;
  return `at ${describeTime(fault.at * 1000)} s${lasting}: ${describeFault(fault)}`;
}

/** `each sync of n1 n2 takes 3000 ms`. */
export function describeSlowness({ kind, servers, ms, dipMs }: Slowness): string {
  if (kind === "thin") {
    return `the links of ${nameServers(servers)} take ${ms} ms for 100 KB${dipMs === undefined ? "" : `, in dips of ${dipMs} ms`}`;
  }
  return `each ${kind === "link" ? "message" : kind} of ${nameServers(servers)} takes ${kind === "pause" ? "up to " : ""}${ms} ms`;
}

function value(text: string | null | undefined): string {
  return text === null || text === undefined ? "absent" : `"${shorten(text)}"`;
}

/** `put k = "a"`. */
export function describeInput(key: string, input: Input): string {
  switch (input.op) {
    case "get":
      return `get ${key}`;
    case "put":
      return `put ${key} = ${value(input.value)}`;
    case "delete":
      return `delete ${key}`;
    case "cas":
      return `set ${key} = ${value(input.value)} if it is ${value(input.expected)}`;
    default:
      return unreachable(input);
  }
}

/** The answer that a client got: `is told that put k = "a" is done (revision 4)`. */
export function describeAnswer(operation: Operation): string {
  const asked = describeInput(operation.key, operation.input);
  if (operation.input.op === "get" && operation.outcome !== "ok") {
    return `gets no answer to ${asked}`;
  }
  if (operation.outcome === "unknown") {
    return `will not learn whether ${asked} happened`;
  }
  if (operation.outcome === "fail" || operation.output === null) {
    return `is told that ${asked} has not happened and will not`;
  }
  const { output } = operation;
  const revision = output.revision === null ? "" : ` (revision ${output.revision})`;
  switch (operation.input.op) {
    case "get":
      return `reads ${operation.key} = ${value(output.value)}${revision}`;
    case "put":
      return `is told that ${asked} is done${revision}`;
    case "delete":
      return `is told that ${asked} is done, ${output.deleted === true ? "there was a value" : "there was none"}${revision}`;
    case "cas":
      return `is told that ${asked} ${output.swapped === true ? "is done" : "found another value"}${revision}`;
    default:
      return unreachable(operation.input);
  }
}

/** An operation with its exact times, for a violation. */
export function describeOperation(operation: Operation): string {
  const { client, server, start, end } = operation;
  const when = end === null ? `from ${seconds(start)} s on` : `${seconds(start)} to ${seconds(end)} s`;
  return `c${client} (through ${nameServer(server)}, ${when}) ${describeAnswer(operation)}`;
}
