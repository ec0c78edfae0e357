/** Formats a violation: the invariant, the run, its faults, the last messages, and the command that replays it. Pure. */
import { formatDuration } from "../../src/base/quantities.ts";
import type { Failure } from "../cluster/monitor.ts";
import type { Heading } from "../narrate/recording.ts";
import { describeScheduled, describeSlowness, describeTime, nameInvariant, nameServer, nameServers } from "../narrate/words.ts";
import { modeOf, policiesOf } from "../scenario/policies.ts";
import { range } from "../scenario/random.ts";
import type { OldLog, Scenario } from "../scenario/scenario.ts";
import type { SimOptions } from "./options.ts";
import { SIM } from "./simulator.ts";

/** Faults of a schedule that are listed. */
const FAULTS_LISTED = 40;

/** The facts about one violation. */
export type Report = {
  readonly scenario: Scenario;
  readonly violation: Failure;
  /** `commit 1a2b3c4d`. */
  readonly revision: string;
  /** The command that runs the seed again. */
  readonly command: string;
  /** Null if the scenario was not made smaller. */
  readonly shrunk: { readonly scenario: Scenario; readonly runs: number; readonly isFinished: boolean; readonly file: string } | null;
  readonly transcript: readonly string[];
  /** Lines of the whole transcript, of which `transcript` has the last. */
  readonly lines: number;
};

/** The text that is printed for a violation. */
export function renderReport(report: Report): string {
  const { scenario, violation, shrunk } = report;
  const shown = shrunk?.scenario ?? scenario;
  const cut = report.lines - report.transcript.length;
  const whole = `${shrunk === null ? report.command : replayCommand(shrunk.file)} --trace FILE`;
  return [
    "",
    `Violation of ${nameInvariant(violation.invariant)}, seed ${scenario.seed}, ${report.revision}`,
    `  ${violation.message.trim().replaceAll("\n", "\n  ")}`,
    `  at ${describeTime(violation.at)} s of virtual time, ${describeKind(scenario)}`,
    "",
    shrunk === null ? `Schedule (${count(scenario)}):` : describeShrunk(scenario, shrunk),
    ...schedule(shown),
    "",
    cut === 0 ? "Transcript:" : `Transcript, its last ${report.transcript.length} lines (all ${report.lines} of them: ${whole}):`,
    ...report.transcript,
    "",
    ...(shrunk === null ? [] : [`To replay the shrunk run:  ${replayCommand(shrunk.file)}`]),
    `To replay the whole run:   ${report.command}`,
    "",
  ].join("\n");
}

/** The heading of a run's page. */
export function headingOf(scenario: Scenario, origin: Pick<Heading, "command" | "revision">): Heading {
  const facts = conditions(scenario).map((line) => line.trim());
  const paragraphs = [`This is ${describeKind(scenario)}; ${facts.join("; ")}.`];
  return { ...origin, title: `Seed ${scenario.seed}`, paragraphs, isStory: false };
}

/** The command that runs `seed` again as this command line ran it. */
export function seedCommand(seed: number, options: SimOptions): string {
  const words = [
    `${SIM} --seed ${seed}`,
    ...(options.mutant === null ? [] : [`--mutant ${options.mutant}`]),
    ...(options.storm ? ["--storm"] : []),
    ...(options.rise ? ["--rise"] : []),
    ...(options.minutes === null ? [] : [`--minutes ${options.minutes}`]),
    ...(options.servers === null ? [] : [`--servers ${options.servers}`]),
    ...(options.policy === null ? [] : [`--policy ${options.policy}`]),
    ...(options.faults === null ? [] : [`--faults ${options.faults.length === 0 ? "none" : options.faults.join(",")}`]),
  ];
  return words.join(" ");
}

/** The command that runs a replay file. */
export function replayCommand(file: string): string {
  return `${SIM} --replay ${/^[\w./-]+$/.test(file) ? file : `'${file}'`}`;
}

/** `4 servers and 1 spare` */
export function describeServers({ servers, spares }: Scenario): string {
  return `${many(servers, "server")}${spares === 0 ? "" : ` and ${many(spares, "spare")}`}`;
}

function describeKind(scenario: Scenario): string {
  const { name, durationMs, workload, faults } = scenario;
  const of = name === "swarm" ? "a swarm run" : `the schedule "${name}"`;
  return `${of} of ${describeServers(scenario)}, ${many(workload.clients, "client")}, ${many(faults.length, "fault")} in ${formatDuration(durationMs)}`;
}

/** `1 fault`, `2 faults`. */
function many(count: number, what: string): string {
  return `${count} ${what}${count === 1 ? "" : "s"}`;
}

function count({ faults, held }: Scenario): string {
  return many(faults.length + held.length, "fault");
}

function describeShrunk(scenario: Scenario, { scenario: small, runs, isFinished }: NonNullable<Report["shrunk"]>): string {
  const unfinished = isFinished ? "" : ", not to the end: --shrink takes all the time it needs";
  return [
    `Shrunk from ${count(scenario)} to ${count(small)} in ${many(runs, "run")}${unfinished}: `,
    `${describeServers(small)}, ${many(small.workload.clients, "client")}, ${many(small.workload.keys, "key")}, ${formatDuration(small.durationMs)}`,
  ].join("");
}

/** Mixed policies are listed by server, and for each by life. */
function describePolicies(scenario: Scenario): readonly string[] {
  const mode = modeOf(scenario);
  return mode === "mixed"
    ? range(scenario.servers + scenario.spares).map((i) => `  ${nameServer(i)} runs with quorum ${describeLives(policiesOf(scenario, i))}`)
    : [`  all servers run with quorum ${mode}`];
}

/** Names only the lives in which the value changes. */
function describeLives(values: readonly string[]): string {
  return values.map((value, i) => (i === 0 ? value : value === values[i - 1] ? "" : `, from incarnation ${i + 1} ${value}`)).join("");
}

function schedule(scenario: Scenario): readonly string[] {
  const faults = [...scenario.faults, ...scenario.held].sort((a, b) => a.at - b.at);
  const lines = faults.slice(0, FAULTS_LISTED).map((fault) => `  ${describeScheduled(fault)}`);
  return [
    ...(lines.length === 0 ? ["  no faults"] : lines),
    ...(faults.length > FAULTS_LISTED ? [`  and ${faults.length - FAULTS_LISTED} more`] : []),
    ...conditions(scenario),
  ];
}

/** What holds for the whole run. */
function conditions(scenario: Scenario): readonly string[] {
  const { left, core, slowness = [] } = scenario;
  return [
    ...slowness.map((slow) => `  at ${describeTime(slow.at * 1000)} s for good: ${describeSlowness(slow)}`),
    ...(left.length === 0 ? [] : [`  in the healing ${nameServers(left)} stay away; ${nameServers(core)} must be healthy`]),
    ...describePolicies(scenario),
    ...(scenario.users === undefined
      ? []
      : [`  authentication is enabled; given a root password: ${nameServers(scenario.users.withPassword) || "none"}`]),
    ...(scenario.upgrade?.builds ?? []).map((lives, i) => `  ${nameServer(i)} knows levels up to ${describeLives(lives.map(String))}`),
    ...(scenario.oldLog === undefined ? [] : describeOldLog(scenario.oldLog)),
  ];
}

function describeOldLog({ level, stopsAt, switchesAt, strikes }: OldLog): readonly string[] {
  const time = (ms: number): string => `${describeTime(ms * 1000)} s`;
  return [
    `  a release of level ${level} runs until ${time(stopsAt)}`,
    ...switchesAt.flatMap((times, i) =>
      times.at(-1) === stopsAt ? [] : `  then ${nameServer(i)} runs 0.8.0, and changes builds at ${times.map(time).join(", ")}`,
    ),
    ...strikes.map(({ moment, kind }) => `  at the ${moment} of the rise: ${kind}`),
  ];
}
