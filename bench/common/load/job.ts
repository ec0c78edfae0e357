/** Orders to the load generator and its reports: plain data, since the generator is a process of its own. */
import type { ApiName } from "./messages.ts";

/**
 * Work in place of puts and gets of single keys, all of it through etcd's API. `txn-puts`: each call in flight has a key of its own, and
 * puts it if it has the revision of the last put. `keep-alives`: each connection has one stream, on which `streams` leases are renewed.
 * `production`: see production-load.ts.
 */
export type Work = "txn-puts" | "keep-alives" | "production";

export type Job = {
  /** Begins the text of an error. */
  readonly name?: string;
  readonly api: ApiName;
  readonly work?: Work;
  /** Each call tells a timeout of its own, as those of Go's client do. */
  readonly hasDeadlines?: boolean;
  /** Connections use TLS, and show a certificate to a server that asks for one. */
  readonly isEncrypted: boolean;
  /** Connections are spread over these ports of the loopback interface. */
  readonly ports: readonly number[];
  readonly connections: number;
  /** Calls in flight on each connection. With `everyMs` it is not used. */
  readonly streams: number;
  /** Keys are drawn at random from this many. */
  readonly keys: number;
  readonly valueBytes: number;
  /** 0: only gets; 1: only puts. */
  readonly putShare: number;
  /** Sends a call at this interval in milliseconds, without waiting for answers. If absent, each answer triggers the next call. */
  readonly everyMs?: number;
  /** Jobs with the same seed choose the same keys and methods. Default: a random one. */
  readonly seed?: number;
  /** Before the measured time of each turn. */
  readonly warmUpMs: number;
  /** Length of the measured time of each turn; 0 only writes each key once. */
  readonly measureMs: number;
  /** The processes whose CPU time is taken over the measured time. */
  readonly pids: readonly number[];
  /** Whether a failed call is only counted, as under a load that the server may refuse. */
  readonly mayFail?: boolean;
  /** A process that is killed when the measured time begins. Calls may then fail; without a fault, a failed call ends the job. */
  readonly fault?: { readonly pid: number };
};

export type Outcome = {
  /** Puts that were acknowledged, before, in and after the measured time. */
  readonly puts: number;
  /** Calls that failed in all that time, where the job allows it. */
  readonly failures: number;
  /** From here on, figures of the measured time only. */
  readonly calls: number;
  readonly seconds: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  /** The longest time without a good answer. */
  readonly gapMs: number;
  /** CPU time of each process of `pids`, and of the generator. */
  readonly cpuMicros: readonly number[];
  readonly ownCpuMicros: number;
};

/** Orders may run at the same time, so an order and its reply share a number. */
export type Order = {
  readonly id: number;
  readonly jobs: readonly Job[];
  /** The jobs take turns in this order, by their index. By default each has one turn. */
  readonly turns?: readonly number[];
};
export type Reply = { readonly id: number } & ({ readonly outcomes: readonly Outcome[] } | { readonly error: string });

/** The outcomes of an order's jobs. Throws if one has failed. */
export function outcomesOf(reply: Reply): readonly Outcome[] {
  if ("error" in reply) {
    throw new Error(reply.error);
  }
  return reply.outcomes;
}

/** As `outcomesOf`, for an order of one job. */
export const outcomeOf = (reply: Reply): Outcome => outcomesOf(reply)[0] as Outcome;
