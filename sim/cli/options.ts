/** Parses and checks the flags of `npm run sim`. Every error names the flag and the allowed values. It must start nothing. */
import { resolve } from "node:path";
import { nearest } from "../../src/base/suggest.ts";
import { badArgument } from "../../src/terminal/errors.ts";
import { type Flags, isSet, textFlag } from "../../src/terminal/flags.ts";
import { STORY_NAMES, type StoryName } from "../demos/stories.ts";
import {
  ATTACKS,
  CLOCK_FAULTS,
  DISK_FAULTS,
  FAULT_KINDS,
  type FaultKind,
  MEMBER_FAULTS,
  NAME_FAULTS,
  NETWORK_FAULTS,
  PROCESS_FAULTS,
} from "../scenario/faults.ts";
import { POLICY_MODES, type PolicyMode } from "../scenario/policies.ts";
import { SIM } from "./simulator.ts";

/** The values of --demo. */
export const DEMOS = ["partition", "restart"] as const;
/** One of DEMOS. */
export type DemoName = (typeof DEMOS)[number];
/** The values of --quorum. */
export const QUORUMS = ["live", "majority"] as const;
/** One of QUORUMS. */
export type QuorumRule = (typeof QUORUMS)[number];

/** auto: shrink the first failure for SHRINK_SECONDS. full: shrink every failure completely. off: do not shrink. */
export type ShrinkMode = "auto" | "full" | "off";

/** The checked flags. */
export type SimOptions = {
  readonly seed: number;
  readonly seeds: number;
  /** Null if the seed decides. */
  readonly minutes: number | null;
  readonly days: number | null;
  readonly servers: number | null;
  readonly faults: readonly FaultKind[] | null;
  readonly policy: PolicyMode | null;
  readonly storm: boolean;
  readonly rise: boolean;
  readonly trace: string | null;
  readonly html: string | null;
  /** Virtual seconds at which the page's whole stretch begins; null if it ends with the run. */
  readonly from: number | null;
  readonly story: StoryName | null;
  /** Whether the trace and the page hold the pulse too. */
  readonly pulse: boolean;
  readonly shrink: ShrinkMode;
  readonly replay: string | null;
  readonly json: boolean;
  /** The planted bug that is switched on. */
  readonly mutant: string | null;
  readonly demo: DemoName | null;
  /** Null shows both rules. */
  readonly quorum: QuorumRule | null;
};

const SEED_DEFAULT = 1;
const SEEDS_DEFAULT = 10;
const SEEDS_MAX = 1_000_000_000;
const MINUTES_MAX = 1000;
const DAYS_MAX = 366;
const SERVERS_MAX = 7;

/** Families that --faults takes in place of their kinds. */
export const FAMILIES: Readonly<Record<string, readonly FaultKind[]>> = {
  network: NETWORK_FAULTS,
  disk: DISK_FAULTS,
  process: PROCESS_FAULTS,
  clock: CLOCK_FAULTS,
  members: MEMBER_FAULTS,
  attacks: ATTACKS,
  names: NAME_FAULTS,
};

/** The options, or a CliError that says which flag is wrong. */
export function simOptions(flags: Flags): SimOptions {
  const options: SimOptions = {
    seed: integer(flags, "seed", { min: 0, max: Number.MAX_SAFE_INTEGER }) ?? SEED_DEFAULT,
    seeds: integer(flags, "seeds", { min: 1, max: SEEDS_MAX }) ?? SEEDS_DEFAULT,
    minutes: minutes(flags),
    days: integer(flags, "days", { min: 1, max: DAYS_MAX }),
    servers: integer(flags, "servers", { min: 1, max: SERVERS_MAX }),
    faults: faultKinds(textFlag(flags, "faults")),
    policy: oneOf(flags, "policy", POLICY_MODES),
    storm: isSet(flags, "storm"),
    rise: isSet(flags, "rise"),
    trace: textFlag(flags, "trace") ?? null,
    html: textFlag(flags, "html") ?? null,
    from: seconds(flags),
    story: oneOf(flags, "story", STORY_NAMES),
    pulse: isSet(flags, "pulse"),
    shrink: isGiven(flags, "shrink") ? (isSet(flags, "shrink") ? "full" : "off") : "auto",
    replay: textFlag(flags, "replay") ?? null,
    json: isSet(flags, "json"),
    mutant: textFlag(flags, "mutant") ?? null,
    demo: oneOf(flags, "demo", DEMOS),
    quorum: oneOf(flags, "quorum", QUORUMS),
  };
  refuseTogether(flags, options);
  refuseForPage(flags, options);
  return (isGiven(flags, "seed") || options.html !== null) && !isGiven(flags, "seeds") ? { ...options, seeds: 1 } : options;
}

function isGiven(flags: Flags, name: string): boolean {
  return flags[name] !== undefined;
}

function refuseTogether(flags: Flags, { quorum, demo, replay, pulse, trace, html, days }: SimOptions): void {
  if (days !== null && !isGiven(flags, "long")) {
    throw badArgument("--days goes with --long: other seeds last for --minutes", `${SIM} --long --days ${days}`);
  }
  if (pulse && trace === null && html === null) {
    throw badArgument("--pulse goes with --trace or --html: it says what the file holds", `${SIM} --seed 1 --trace run.txt --pulse`);
  }
  if (quorum !== null && demo === null) {
    throw badArgument(
      "--quorum goes with --demo: the unsafe rule exists in the demonstrations alone. The servers' setting `quorum` is --policy",
      `${SIM} --quorum ${quorum} --demo partition`,
    );
  }
  const scenario = ["seed", "seeds", "minutes", "servers", "faults", "policy", "storm", "rise", "mutant"].find((name) =>
    isGiven(flags, name),
  );
  if (demo !== null && (scenario !== undefined || replay !== null)) {
    throw badArgument(`--${scenario ?? "replay"} does not go with --demo, which has a schedule of its own`, `${SIM} --demo ${demo}`);
  }
  if (demo !== null && trace !== null) {
    throw badArgument("--trace does not go with --demo, which tells everything by itself", `${SIM} --demo ${demo} > ${trace}`);
  }
  if (replay !== null && trace !== null && resolve(replay) === resolve(trace)) {
    throw badArgument("--trace names the file of --replay, which it would overwrite", `${SIM} --replay ${replay} --trace run.txt`);
  }
  if (replay !== null && scenario !== undefined) {
    throw badArgument(`--${scenario} does not go with --replay, whose file says everything`, `${SIM} --replay ${replay}`);
  }
}

function refuseForPage(flags: Flags, { html, from, story, seed, seeds, demo, trace, replay }: SimOptions): void {
  const other = Object.keys(flags).find((name) => isGiven(flags, name) && !["story", "html", "pulse"].includes(name));
  if (story !== null && (html === null || other !== undefined)) {
    const flaw =
      other === undefined ? "--story needs --html: a story is a page" : `--${other} does not go with --story, which has a script`;
    throw badArgument(flaw, `${SIM} --story ${story} --html ${html ?? `${story}.html`}`);
  }
  if (html === null) {
    if (from !== null) {
      throw badArgument("--from goes with --html: it says what the page holds", `${SIM} --seed ${seed} --html run.html --from ${from}`);
    }
    return;
  }
  if (demo !== null) {
    throw badArgument("--html does not go with --demo, which prints text", `${SIM} --story partition --html ${html}`);
  }
  if (isGiven(flags, "seeds") && seeds > 1) {
    throw badArgument("--seeds does not go with --html: a page shows one seed", `${SIM} --seed ${seed} --html ${html}`);
  }
  if ([trace, replay].some((path) => path !== null && resolve(path) === resolve(html))) {
    throw badArgument("--html names the file of --trace or --replay, which it would overwrite", "another name, such as --html run.html");
  }
}

function seconds(flags: Flags): number | null {
  const text = textFlag(flags, "from");
  if (text !== undefined && !/^[0-9]+(\.[0-9]+)?$/.test(text)) {
    throw badArgument(`--from is '${text}', and must be a number: seconds of virtual time`, `${SIM} --html run.html --from 12.5`);
  }
  return text === undefined ? null : Number(text);
}

function integer(flags: Flags, name: string, { min, max }: { readonly min: number; readonly max: number }): number | null {
  const text = textFlag(flags, name);
  if (text === undefined) {
    return null;
  }
  const value = /^[0-9]+$/.test(text) ? Number(text) : Number.NaN;
  if (!Number.isSafeInteger(value) || value < min || value > max) {
    throw badArgument(`--${name} is '${text}', and must be a whole number from ${min} to ${max}`, `${SIM} --${name} ${Math.max(min, 5)}`);
  }
  return value;
}

function minutes(flags: Flags): number | null {
  const text = textFlag(flags, "minutes");
  if (text === undefined) {
    return null;
  }
  const value = /^[0-9]+(\.[0-9]+)?$/.test(text) ? Number(text) : Number.NaN;
  if (!(value > 0 && value <= MINUTES_MAX)) {
    throw badArgument(
      `--minutes is '${text}', and must be a number above 0, at most ${MINUTES_MAX}: minutes of virtual time`,
      `${SIM} --minutes 1`,
    );
  }
  return value;
}

function oneOf<T extends string>(flags: Flags, name: string, allowed: readonly T[]): T | null {
  const text = textFlag(flags, name);
  if (text === undefined) {
    return null;
  }
  const found = allowed.find((one) => one === text);
  if (found === undefined) {
    const guess = nearest(text, allowed) ?? allowed[0] ?? "";
    throw badArgument(`--${name} is '${text}', and must be ${allowed.join(" or ")}`, `${SIM} --${name} ${guess}`);
  }
  return found;
}

/** The kinds a list names, each once, in the order of FAULT_KINDS; "none" is the empty list. */
function faultKinds(text: string | undefined): readonly FaultKind[] | null {
  if (text === undefined) {
    return null;
  }
  const words = text
    .split(",")
    .map((word) => word.trim())
    .filter((word) => word !== "");
  const chosen = new Set<FaultKind>();
  for (const word of words) {
    const kinds = FAMILIES[word] ?? FAULT_KINDS.filter((kind) => kind === word);
    if (kinds.length === 0 && word !== "none") {
      throw unknownFault(word);
    }
    for (const kind of kinds) {
      chosen.add(kind);
    }
  }
  if (words.length === 0 || (words.includes("none") && chosen.size > 0)) {
    throw badArgument(
      `--faults is '${text}', and must be a list of kinds with commas between them, or none`,
      `${SIM} --faults network,kill`,
    );
  }
  return FAULT_KINDS.filter((kind) => chosen.has(kind));
}

function unknownFault(word: string): Error {
  const families = Object.entries(FAMILIES).map(([family, kinds]) => `${family} (${kinds.join(" ")})`);
  const guess = nearest(word, [...FAULT_KINDS, ...Object.keys(FAMILIES)]);
  return badArgument(
    `--faults has '${word}', which is not a kind of fault. Families and their kinds: ${families.join(", ")}; or none`,
    `${SIM} --faults ${guess ?? "network,disk"}`,
  );
}
