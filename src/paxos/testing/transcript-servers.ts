/**
 * The servers of a transcript: their names, addresses and options. Times and limits are the same in all transcripts, so that a
 * reader need not look them up, unless its `cluster` line says otherwise.
 */

import { releaseOf, TEST_LEVEL } from "../../base/levels.ts";
import type { ReplicaOptions } from "../replica.ts";
import { type Address, address } from "../terms/ids.ts";
import { memoized } from "./memoized.ts";

/** Times and limits of a transcript's servers unless its `cluster` line says otherwise. */
export type Limits = {
  readonly window: number;
  readonly windowBytes: number;
  readonly keep: number;
  readonly pingMs: number;
  /** How long a grant lasts, and a silent server is not suspected. */
  readonly grantMs: number;
  /** The newest level that the server knows. */
  readonly levelMax: number;
  /** The lowest at which it takes writes. */
  readonly levelServing: number;
  readonly quorum: ReplicaOptions["quorum"];
  /** After how long the autopilot takes a vote and gives it back, ms; 0: it leaves the voters alone. */
  readonly removeAfterMs: number;
  readonly stableMs: number;
  readonly minVoters: number;
  /** Members that a server of an empty disk asks to join; none: it waits to be founded. */
  readonly join: readonly string[];
  /** Whether who joins may become a voter without an operator. */
  readonly electable: boolean;
  readonly foundingWaitMs: number;
  readonly onlyJoins: boolean;
};

/** `n1` of `n1:1`. */
export const nameOf = memoized((named: Address): string => named.slice(0, named.indexOf(":")));

/** `n1:1` of `n1`. */
export const addressOf = memoized((name: string): Address => address(`${name}:1`));

/** The options that depend on the release that a server runs. */
export function buildOptionsOf({ levelMax, levelServing }: Limits): Pick<ReplicaOptions, "build" | "levelServing"> {
  return { build: { version: levelMax === TEST_LEVEL ? "next" : releaseOf(levelMax), levelMax }, levelServing };
}

/** How the server `name` of a cluster that lists `list` is told to behave. */
export function optionsOf(name: string, list: readonly string[], limits: Limits): ReplicaOptions {
  return {
    address: addressOf(name),
    label: { name, clientAddress: name },
    ...buildOptionsOf(limits),
    list: list.map(addressOf),
    seed: Number(name.slice(1)),
    pingMs: limits.pingMs,
    grantMs: limits.grantMs,
    suspectMs: limits.grantMs,
    windowSlots: limits.window,
    windowBytes: limits.windowBytes,
    keepSlots: limits.keep,
    keepBytes: 64 * 1024 * 1024,
    quorum: limits.quorum,
    removeAfterMs: limits.removeAfterMs,
    stableMs: limits.stableMs,
    minVoters: limits.minVoters,
    join: limits.join.map(addressOf),
    electable: limits.electable,
    foundingWaitMs: limits.foundingWaitMs,
    onlyJoins: limits.onlyJoins,
  };
}
