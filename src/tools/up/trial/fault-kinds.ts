/** The faults that users can cause from the prompt of `synod up` and from the web page. */
import type { Cluster } from "../cluster.ts";
import { SLOW_DISK_MS } from "../faults.ts";

export type FaultKind = "kill" | "stop" | "start" | "pause" | "resume" | "cut-off" | "reconnect" | "slow-disk" | "restore-disk";

export type Fault = {
  /** Whether it would change anything at server `number`. */
  readonly fits: (cluster: Cluster, number: number) => boolean;
  readonly cause: (cluster: Cluster, numbers: readonly number[]) => Promise<unknown>;
  /** `servers`: such as "server 1" or "servers 1 and 2". */
  readonly text: (servers: string) => string;
  /** Whether the server then stops answering the web page. */
  readonly silences?: true;
};

const isRunning = (cluster: Cluster, number: number): boolean => cluster.processOf(number) !== undefined;
const isPaused = (cluster: Cluster, number: number): boolean => cluster.processOf(number)?.isPaused === true;
const atEach =
  (act: (cluster: Cluster, number: number) => unknown): Fault["cause"] =>
  (cluster, numbers) =>
    Promise.all(numbers.map((number) => act(cluster, number)));

export const FAULTS: Readonly<Record<FaultKind, Fault>> = {
  kill: {
    fits: isRunning,
    cause: atEach((cluster, number) => cluster.kill(number)),
    text: (servers) => `Killed ${servers}`,
    silences: true,
  },
  stop: {
    fits: isRunning,
    cause: atEach((cluster, number) => cluster.stop(number)),
    text: (servers) => `Stopped ${servers}`,
    silences: true,
  },
  start: {
    fits: (cluster, number) => !isRunning(cluster, number),
    cause: atEach((cluster, number) => cluster.start(number)),
    text: (servers) => `Started ${servers} again`,
  },
  pause: {
    fits: (cluster, number) => isRunning(cluster, number) && !isPaused(cluster, number),
    cause: atEach((cluster, number) => cluster.processOf(number)?.pause()),
    text: (servers) => `Paused ${servers}`,
    silences: true,
  },
  resume: {
    fits: isPaused,
    cause: atEach((cluster, number) => cluster.processOf(number)?.resume()),
    text: (servers) => `Resumed ${servers}`,
  },
  "cut-off": {
    fits: () => true,
    cause: async (cluster, numbers) => cluster.changeFaults((faults) => faults.cutOff(numbers)),
    text: (servers) => `Cut off ${servers}`,
  },
  reconnect: {
    fits: ({ faults }, number) => faults.isCutOff(number),
    cause: async (cluster, numbers) => cluster.changeFaults((faults) => faults.reconnect(numbers)),
    text: (servers) => `Reconnected ${servers}`,
  },
  "slow-disk": {
    fits: ({ faults }, number) => !faults.isSlow(number),
    cause: async (cluster, numbers) => cluster.changeFaults((faults) => faults.slowDisk(numbers, true)),
    text: (servers) => `Slowed the disk of ${servers} by ${SLOW_DISK_MS} ms a write`,
  },
  "restore-disk": {
    fits: ({ faults }, number) => faults.isSlow(number),
    cause: async (cluster, numbers) => cluster.changeFaults((faults) => faults.slowDisk(numbers, false)),
    text: (servers) => `Made the disk of ${servers} fast again`,
  },
};

/** What takes back a fault without starting a process. */
export const REMEDIES = ["resume", "reconnect", "restore-disk"] as const satisfies readonly FaultKind[];

export function isFaultKind(kind: string): kind is FaultKind {
  return Object.hasOwn(FAULTS, kind);
}
