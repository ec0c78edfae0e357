/** The faults that users can cause from the prompt of `synod up` and from the web page. */
import { joined } from "../../../base/quantities.ts";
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

export const FAULTS: Readonly<Record<FaultKind, Fault>> = {
  kill: {
    fits: isRunning,
    cause: (cluster, numbers) => Promise.all(numbers.map((number) => cluster.kill(number))),
    text: (servers) => `Killed ${servers}`,
    silences: true,
  },
  stop: {
    fits: isRunning,
    cause: (cluster, numbers) => Promise.all(numbers.map((number) => cluster.stop(number))),
    text: (servers) => `Stopped ${servers}`,
    silences: true,
  },
  start: {
    fits: (cluster, number) => !isRunning(cluster, number),
    cause: async (cluster, numbers) => {
      for (const number of numbers) {
        cluster.start(number);
      }
    },
    text: (servers) => `Started ${servers} again`,
  },
  pause: {
    fits: (cluster, number) => isRunning(cluster, number) && !isPaused(cluster, number),
    cause: async (cluster, numbers) => {
      for (const number of numbers) {
        cluster.pause(number, true);
      }
    },
    text: (servers) => `Paused ${servers}`,
    silences: true,
  },
  resume: {
    fits: isPaused,
    cause: async (cluster, numbers) => {
      for (const number of numbers) {
        cluster.pause(number, false);
      }
    },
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
    text: (servers) => `Slowed the disk of ${servers} to ${SLOW_DISK_MS} ms a write`,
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

/** `server 1`, `servers 1 and 2`, `servers 1, 3 and 4`. */
export function serversText(numbers: readonly number[]): string {
  return `${numbers.length < 2 ? "server" : "servers"} ${joined(numbers.map(String))}`;
}
