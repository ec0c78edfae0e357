/** The faults of one click: the text of each button, and the servers that it hits. It must never leave the page without a server. */
import type { TrialServer } from "../../../src/api/gen/trial_pb.ts";

/** `kind` as FaultRequest has it. */
export type Fault = { readonly kind: string; readonly servers: readonly number[] };
export type Choice = Fault & {
  readonly label: string;
  readonly isPossible: boolean;
  /** Whether it takes a fault back. */
  readonly isOn?: boolean;
};

type State = Pick<TrialServer, "number" | "process" | "cutOff" | "slowDisk">;

const WORDS = ["none", "one", "two", "three", "four", "five", "six", "seven", "eight", "nine"];

/** The buttons of one server among `all`. */
export function choicesOf({ number, process, cutOff, slowDisk }: State, all: readonly State[]): readonly Choice[] {
  const isThere = process !== "ended";
  const isLast = process === "running" && all.filter((server) => server.process === "running").length === 1;
  const one = (isOn: boolean, [kind, label]: readonly [string, string], [undoKind, undoLabel]: readonly [string, string]) =>
    ({ kind: isOn ? undoKind : kind, label: isOn ? undoLabel : label, isOn, servers: [number] }) as const;
  return [
    { ...one(!isThere, ["kill", "Kill"], ["start", "Start"]), isPossible: !isLast },
    { ...one(process === "paused", ["pause", "Pause"], ["resume", "Resume"]), isPossible: isThere && !isLast },
    { ...one(cutOff, ["cut-off", "Cut off"], ["reconnect", "Reconnect"]), isPossible: true },
    { ...one(slowDisk, ["slow-disk", "Slow disk"], ["restore-disk", "Fix disk"]), isPossible: true },
  ];
}

/** The buttons for all servers. They stay in their places, where people click again. */
export function presetsOf(
  members: ReadonlyArray<{ readonly server: State | undefined; readonly coordinates: boolean }>,
): readonly Choice[] {
  const servers = members.flatMap(({ server }) => server ?? []);
  const running = servers.filter(({ process }) => process === "running").map(({ number }) => number);
  const coordinator = members.find(({ coordinates }) => coordinates)?.server?.number;
  // Start with the coordinator, because faults that hit it are the most interesting.
  const from = Math.max(0, running.indexOf(coordinator ?? 0));
  const inOrder = [...running.slice(from), ...running.slice(0, from)];
  const minority = Math.floor((members.length - 1) / 2);
  const majority = Math.floor(members.length / 2) + 1;
  const split = { kind: "cut-off", label: `Split ${members.length - minority} | ${minority}`, servers: inOrder.slice(0, minority) };
  const killed = { kind: "kill", label: `Kill ${WORDS[majority] ?? majority}`, servers: inOrder.slice(0, majority) };
  return [
    {
      kind: "kill",
      label: "Kill the coordinator",
      servers: [coordinator ?? 0],
      isPossible: coordinator !== undefined && running.length > 1,
    },
    { ...split, isPossible: minority > 0 && running.length > minority },
    { ...killed, isPossible: running.length > majority },
  ];
}
