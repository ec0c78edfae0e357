/** What one client may expect, judged by the troubles of its seed. It must never ask the client or a server for an excuse. */
import { type ClientPlan, isAmong, REFUSALS, type Trouble } from "./plan.ts";
import type { Stage } from "./world/stage.ts";

/** Servers have restarted and reconnected this long after a trouble, and delayed bytes have arrived. */
export const AFTERMATH_MS = 3500;
/** An election, and a proxy's health checks. */
const FAILOVER_MS = 4000;
/** The time that a change takes to a program while nothing is wrong. */
export const PROMPT_MS = 700;

/** Each question is about the time from `from` until now. */
export class Weather {
  /** The client's, or the manual's defaults. */
  readonly timeoutMs: number;
  readonly silenceMs: number;
  /** When a client that discovers had the chance to. */
  discoveredAt = Number.POSITIVE_INFINITY;
  private readonly stage: Stage;
  private readonly client: ClientPlan;

  constructor(stage: Stage, client: ClientPlan) {
    this.stage = stage;
    this.client = client;
    this.timeoutMs = client.options.timeoutMs ?? 5000;
    this.silenceMs = client.options.silenceMs ?? 10_000;
  }

  /** The troubles that can delay a call, or leave it without an answer. */
  troubles(from: number, to = this.stage.now): readonly Trouble[] {
    return this.met(from, to).filter(({ kind }) => !isAmong(["compact", "revoke", "goaway", ...REFUSALS], kind));
  }

  had(from: number, ...kinds: ReadonlyArray<Trouble["kind"]>): boolean {
    return this.met(from, this.stage.now).some(({ kind }) => isAmong(kinds, kind));
  }

  /** Whether it was calm, and no fence kept keys from going. */
  canDelete(from: number): boolean {
    return this.isCalm(from) && !this.had(from, "fence");
  }

  /** Whether it was calm, and the store took all writes. */
  canWrite(from: number): boolean {
    return this.isCalm(from) && !this.had(from, ...REFUSALS);
  }

  isCalm(from: number): boolean {
    return this.troubles(from).length === 0;
  }

  /** Whether the process has run all the time. */
  hasRun(from: number): boolean {
    return !this.troubles(from).some(({ kind, at, forMs }) => isAmong(["pause", "suspend"], kind) && from <= at + forMs);
  }

  /** Whether at most one server was dead, frozen or cut off, and the client knew the others. */
  canFailOver(from: number): boolean {
    const { endpoints } = this.client;
    const knowsAll = endpoints !== "proxy" && (endpoints.length > 1 || (this.discoveredAt < from && !this.had(0, "force", "replace")));
    return this.isCalm(from) || (knowsAll && this.hitsOneServer(from));
  }

  /** The revision that all watches which began before `since` must have reached, if each may take `extraMs` more. */
  dueRevision(since: number, extraMs = 0): number {
    const { history, now, plan } = this.stage;
    // One silence to notice, and one for a new stream that meets the same server or an election.
    const from = now - 2 * this.silenceMs - FAILOVER_MS - extraMs;
    const isProxied = this.client.endpoints === "proxy" && plan.proxyChecksHealth;
    const canMove = isProxied
      ? this.hitsOneServer(from) && this.troubles(from).every(({ client }) => client === undefined)
      : this.canFailOver(from);
    const dueAt = this.isCalm(from) ? now - PROMPT_MS : from;
    return canMove && since <= dueAt ? history.revisionAt(dueAt) : 0;
  }

  /** A forgotten connection is met whenever it is used next. */
  private met(from: number, to: number): readonly Trouble[] {
    return this.stage.troubles.filter(({ kind, at, forMs, client = this.client.id }) => {
      const end = kind === "forgotten" ? Number.POSITIVE_INFINITY : at + forMs + (kind === "founding" ? PROMPT_MS : AFTERMATH_MS);
      return client === this.client.id && at <= to && from < end;
    });
  }

  private hitsOneServer(from: number): boolean {
    const troubles = this.troubles(from);
    return troubles.every(({ server, byMs }) => server !== undefined && server === troubles[0]?.server && byMs === undefined);
  }
}
