/**
 * A seeded log with every kind of command, for tests that give the same batches to several stores. It goes twice through four phases: the
 * store grows, is full, shrinks, and is sparse. Each phase leaves out some kinds of command and favours others, so that rare
 * combinations get their turn. Requests come under users and sessions, and some come twice, late or never.
 */
import { LEVEL_MIN } from "../../../../base/levels.ts";
import { nextChance, nextInt, type Prng, seedPrng } from "../../../../base/prng.ts";
import { SEED } from "../../../../base/testing/run-settings.ts";
import type { KvStore } from "../../kv-store.ts";
import { rulesOf, type SlotRules } from "../../old-rules.ts";
import { BatchBuilder } from "../../operations/batch.ts";
import type { Command } from "../../operations/command.ts";
import type { SessionLimits } from "../../sessions/session-table.ts";
import { Clients, type Request } from "./clients.ts";
import { COMMANDS, type CommandAim, type Draw } from "./commands.ts";
import { pick, pickWeighted, several } from "./draw.ts";
import { type Aim, FOLDERS } from "./requests.ts";
import {
  type Chore,
  compact,
  empty,
  exceedOldLimits,
  fill,
  loosenQuotas,
  overflow,
  readMany,
  refill,
  SCRIPTS,
  thin,
  unblock,
  usersOnALease,
} from "./scripts.ts";

export type LogOptions = {
  readonly seed: number;
  /** The number of keys that each of the three folders reaches. */
  readonly size: number;
  /** The level of the log. */
  readonly level: number;
  /** Whether it begins at the lowest level, and rises with each phase. */
  readonly rises: boolean;
};

export type Batch = {
  readonly slot: number;
  readonly level: number;
  readonly payload: Uint8Array;
  /** Those of `payload`, in order. */
  readonly commands: readonly Command[];
  readonly endsPhase: Phase | undefined;
};

const PHASES = ["grow", "full", "shrink", "sparse"] as const;
type Phase = (typeof PHASES)[number];

const SIZES = { small: 40, medium: 700, large: 7000 } as const;
const PHASE_BATCHES = 40;
/** A folder is filled or thinned in this many parts. */
const PARTS = 4;

const DRAWS: readonly Draw<readonly Command[]>[] = [
  ...Object.values<Draw<Command>>(COMMANDS).map((one) => ({ ...one, draw: (aim: CommandAim) => [one.draw(aim)] })),
  ...SCRIPTS,
];

/** Runs so many logs of each size. Only large ones pass the highest thresholds, and small ones have more coincidences. */
export function runLogs(level: number, counts: Readonly<Record<keyof typeof SIZES, number>>, run: (options: LogOptions) => void): void {
  for (const name of ["small", "medium", "large"] as const) {
    for (let round = 0; round < counts[name]; round++) {
      const options = { seed: 10_000 * SEED + SIZES[name] + round, size: SIZES[name], level, rises: round % 4 === 3 };
      try {
        run(options);
      } catch (cause) {
        throw new Error(`${name} log of seed ${options.seed}: ${cause}`, { cause });
      }
    }
  }
}

export class RandomLog {
  /** Small, so that sessions are evicted and replies dropped. Every store of the log needs them. */
  readonly limits: SessionLimits;
  private readonly options: LogOptions;
  private readonly prng: Prng;
  private readonly clients: Clients;

  constructor(options: LogOptions) {
    const prng = seedPrng(options.seed);
    this.options = options;
    this.prng = prng;
    this.clients = new Clients(prng);
    this.limits = { sessions: pick(prng, [4, 12]), replies: pick(prng, [60, 5000]), replyBytes: pick(prng, [3000, 4_000_000, 4_000_000]) };
  }

  /** `storeNow` gives a store that has applied all batches so far. The log aims by it, and leaves no trace in it. */
  *batches(storeNow: () => KvStore): Generator<Batch, void, undefined> {
    const { prng, options } = this;
    for (const [number, phase] of [...PHASES, ...PHASES].entries()) {
      const level = options.rises ? Math.min(options.level, LEVEL_MIN + number) : options.level;
      const known = DRAWS.filter(({ isKnown }) => isKnown?.(rulesOf(level)) ?? true);
      const draws = known.map((one) => ({ ...one, weight: one.weight * pick(prng, [0.01, 1, 1, 4]) }));
      const chores = this.choresOf(phase, rulesOf(level));
      const home = pick(prng, FOLDERS);
      for (let left = PHASE_BATCHES; left > 0; left--) {
        const store = storeNow();
        const sessions = this.clients.sessionsIn(store);
        const aim = { prng, store, size: options.size, folder: home, wideChance: Math.min(0.3, 100 / options.size), sessions };
        const chore = chores[0]?.followsAtOnce === true || nextChance(prng, chores.length / left) ? chores.shift() : undefined;
        const requests = this.requestsOf(aim, level, chore ?? draws);
        const commands = requests.map(({ command }) => command);
        yield { slot: store.appliedSlot + 1, level, payload: payloadOf(requests), commands, endsPhase: left === 1 ? phase : undefined };
      }
    }
  }

  private choresOf(phase: Phase, { hasUsers, refusesLongReplies }: SlotRules): Chore[] {
    const { prng } = this;
    const users = hasUsers && nextChance(prng, 0.7) ? usersOnALease() : [];
    switch (phase) {
      case "grow":
        return [...this.inParts(fill), ...(refusesLongReplies ? [{ draw: overflow }, { draw: exceedOldLimits }] : [])];
      case "full":
        return [{ draw: readMany }, ...users, ...(nextChance(prng, this.options.size / 1000) ? [{ draw: overflow }] : [])];
      case "shrink":
        return [...this.inParts(thin), { draw: compact }];
      case "sparse":
        return [...users, ...refill(), ...refill(), ...(nextChance(prng, 0.3) ? [{ draw: empty }] : [])];
    }
  }

  /** `step` for each part of each folder, in a random order. */
  private inParts(step: (aim: Aim, from: number, end: number) => Command[]): Chore[] {
    const boundary = (part: number): number => Math.floor((this.options.size * part) / PARTS);
    return FOLDERS.flatMap((folder) => Array.from({ length: PARTS }, (_, part) => ({ folder, part, turn: nextInt(this.prng, 0, 100) })))
      .sort((a, b) => a.turn - b.turn)
      .map(({ folder, part }) => ({ draw: (aim) => step({ ...aim, folder }, boundary(part), boundary(part + 1)) }));
  }

  private requestsOf(aim: CommandAim, level: number, source: Chore | readonly Draw<readonly Command[]>[]): Request[] {
    const { prng, clients } = this;
    const { hasUsers } = rulesOf(level);
    if ("draw" in source) {
      const commands = [...unblock(aim), ...loosenQuotas(aim), ...source.draw(aim)];
      if (source.user !== undefined) {
        return clients.fromUser(aim.store, source.user, commands);
      }
      const isRepeated = source.draw === readMany || nextChance(prng, 0.1);
      return isRepeated ? clients.inNewSession(commands, hasUsers) : clients.fromOperator(commands, hasUsers);
    }
    const unblocking = nextChance(prng, 0.25) ? clients.fromOperator(unblock(aim), hasUsers) : [];
    const drawn = several(prng, 1, pick(prng, [1, 6, 12]), () => {
      const near = { ...aim, folder: nextChance(prng, 0.7) ? aim.folder : pick(prng, FOLDERS) };
      return nextChance(prng, 0.12) ? clients.repeat() : clients.fromAnybody(near, pickWeighted(prng, source).draw(near), hasUsers);
    });
    return [...unblocking, ...drawn.flat()];
  }
}

function payloadOf(requests: readonly Request[]): Uint8Array {
  const builder = new BatchBuilder();
  for (const { session, seq, firstUnacked, encoded } of requests) {
    builder.add(session, seq, firstUnacked, encoded);
  }
  return builder.finish();
}
