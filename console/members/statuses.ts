/**
 * The newest status of each server. A server that is late keeps its last status, and its request goes on. It counts as down once the request
 * fails, or once the servers that do answer have lost it too. Only they can tell of a server that the page cannot ask.
 */
import type { StatusResponse } from "../../src/api/gen/admin_pb.ts";
import { CallError, CODE } from "./call-error.ts";
import { atMost } from "./patience.ts";

/** A round of statuses waits this long for a server. */
const ROUND_MS = 1000;

type Known = {
  /** The last answer or failure; undefined before the first. */
  last: StatusResponse | Error | undefined;
  request: Promise<void> | undefined;
  /** The number of other calls that the server has answered. */
  answers: number;
  /** Whether the request has outlasted a round, and whether the one before did. */
  isLate: boolean;
  wasLate: boolean;
};

export class Statuses {
  private readonly ask: (endpoint: string) => Promise<StatusResponse>;
  private known = new Map<string, Known>();

  constructor(ask: (endpoint: string) => Promise<StatusResponse>) {
    this.ask = ask;
  }

  /** Rejects if the server is down. */
  async of(endpoint: string): Promise<StatusResponse> {
    const server = this.known.get(endpoint) ?? { last: undefined, request: undefined, answers: 0, isLate: false, wasLate: false };
    this.known.set(endpoint, server);
    do {
      const { answers } = server;
      server.request ??= this.refresh(endpoint, server);
      await atMost(ROUND_MS, server.request);
      server.isLate ||= server.request !== undefined;
      const isOutOfSight = server.last instanceof CallError && server.last.isUnasked && !server.last.isAnswered;
      if (((server.isLate && server.answers === answers) || isOutOfSight) && this.isLost(endpoint)) {
        server.last = new CallError(`${endpoint} does not answer`, { code: CODE.unavailable, isAnswered: false });
      }
    } while (server.last === undefined);
    if (server.last instanceof Error) {
      throw server.last;
    }
    return server.last;
  }

  /** A removed server's last status must not judge the others, nor pass for that of a newcomer at its address. */
  forgetAllBut(endpoints: ReadonlySet<string>): void {
    this.known = new Map([...this.known].filter(([endpoint]) => endpoints.has(endpoint)));
  }

  isSlow(endpoint: string): boolean {
    const server = this.known.get(endpoint);
    return server !== undefined && (server.isLate || server.wasLate);
  }

  /** The server has answered another call. */
  heard(endpoint: string): void {
    const server = this.known.get(endpoint);
    if (server !== undefined) {
      server.answers++;
    }
  }

  private async refresh(endpoint: string, server: Known): Promise<void> {
    const { answers } = server;
    try {
      server.last = await this.ask(endpoint);
      server.wasLate = server.isLate;
      server.isLate = false;
    } catch (error) {
      const isOnlySlow = server.answers > answers && error instanceof CallError && error.isLate;
      if (!isOnlySlow) {
        server.last = error instanceof Error ? error : new Error(String(error));
      }
    }
    server.request = undefined;
  }

  /** Only a coordinator, or a server without one, knows who else is live. */
  private isLost(endpoint: string): boolean {
    return [...this.known.values()].some(
      ({ last, isLate }) =>
        !isLate &&
        last !== undefined &&
        !(last instanceof Error) &&
        (last.role === "coordinator" || last.blocked !== "") &&
        last.members.findLast(({ clientAddress, kind }) => clientAddress === endpoint && kind !== "other")?.live === false,
    );
  }
}
