/** Samples from the counters of all servers. A slow server holds up no sample: it is named, and its answer counts for a later one. */
import { setTimeout as pause } from "node:timers/promises";
import { Admin } from "../../api/gen/admin_pb.ts";
import { Clients } from "../../api/gen/clients_pb.ts";
import type { Uses } from "../../api/operator/certificates.ts";
import { gatherStatus, type ServerRow } from "../../api/operator/gather.ts";
import { GAP, type RateTable, type Reading, readingOf } from "../../api/operator/traffic.ts";
import { isHandshakeRefused } from "../../client/calls/call-error.ts";
import type { Caller } from "../../client/calls/caller.ts";
import { REFUSED_MS } from "../../client/calls/servers.ts";
import { hasCode, messageOf } from "../../client/checks.ts";
import { methodOf } from "../../connect/admin-client.ts";
import { isServerAway } from "../../connect/refusals.ts";
import { CliError, EXIT } from "../../terminal/errors.ts";
import type { Sample, Source } from "./source.ts";

export const TRAFFIC = methodOf(Clients.method.traffic);
const STATUS = methodOf(Admin.method.status);

/** How long a sample waits for a server. */
const PATIENCE_MS = 1000;
/** How often to look for new members. */
const GATHER_EVERY_MS = 10_000;

type Request = { readonly depth: number; readonly keepMs: number; readonly withCertificates: boolean };
/** `isNew`: no sample has had the reading yet. `failure`: why the last call failed, if it did. */
type Asked = { reading: Reading; isNew: boolean; pending: Promise<void> | undefined; failure?: unknown };

export class Counters implements Source {
  readonly kind = "counters";
  /** Since when every server has refused the command. */
  private refusedSince: number | undefined;
  readonly notes = [];
  private readonly caller: Caller;
  private readonly request: Request;
  private readonly asked = new Map<string, Asked>();
  private servers: readonly ServerRow[] = [];
  private gatheredAt = 0;

  constructor(caller: Caller, request: Request) {
    this.caller = caller;
    this.request = request;
  }

  /** Finds the servers, and takes the first counts. Returns a sample without tables. */
  async begin(): Promise<Sample> {
    if (!(await this.gather(PATIENCE_MS)) && !(await this.gather())) {
      throw new CliError(`no server tells the members of the cluster: ${this.servers[0]?.error}`, {
        exitCode: EXIT.badConnection,
        hint: "synod status",
      });
    }
    return this.sample();
  }

  async sample(): Promise<Sample> {
    if (performance.now() > this.gatheredAt + GATHER_EVERY_MS) {
      this.gather().catch(() => undefined); // the known servers stay, and their counters will be refused too
    }
    const { servers } = this;
    const asked = servers.map(({ endpoint }) => (endpoint === "" ? undefined : this.ask(endpoint)));
    await Promise.race([Promise.all(asked.map((one) => one?.pending)), pause(PATIENCE_MS, undefined, { ref: false })]);
    const now = performance.now();
    this.refusedSince = asked.every((one) => isRefusal(one?.failure)) ? (this.refusedSince ?? now) : undefined;
    if (now - (this.refusedSince ?? now) >= REFUSED_MS) {
      throw asked[0]?.failure;
    }
    // By the run of the server, which may have been asked under two names.
    const counted = new Map<string, { readonly table: RateTable; readonly uses: Uses }>();
    const missing = servers.flatMap(({ endpoint, paxosAddress }, index) => {
      const one = asked[index];
      const { answer, table, gap = GAP.silent }: Reading = one?.isNew === true ? one.reading : {};
      if (one !== undefined) {
        one.isNew = false;
      }
      if (table === undefined || answer === undefined) {
        return [{ server: endpoint || paxosAddress, reason: gap }];
      }
      counted.set(`${answer.startedMs} ${answer.sinceUs}`, { table, uses: answer });
      return [];
    });
    const all = [...counted.values()];
    return { tables: all.map(({ table }) => table), missing, uses: all.map(({ uses }) => uses) };
  }

  private ask(endpoint: string): Asked {
    const asked = this.asked.getOrInsertComputed(endpoint, () => ({ reading: {}, isNew: false, pending: undefined }));
    // A late answer is shown before the next one is asked for.
    if (asked.pending === undefined && !(asked.isNew && asked.reading.gap !== GAP.first && asked.reading.gap !== GAP.silent)) {
      const before = asked.reading.answer;
      asked.pending = this.caller
        .at(endpoint, TRAFFIC, this.request)
        .then(
          (answer) => ({ reading: readingOf(answer, before), failure: undefined }),
          (failure: unknown) => ({ reading: { answer: before, gap: gapOf(failure) }, failure }),
        )
        .then((result) => void Object.assign(asked, result, { isNew: true, pending: undefined }));
    }
    return asked;
  }

  /** False if no server answered. The known servers then stay. */
  private async gather(timeoutMs?: number): Promise<boolean> {
    this.gatheredAt = performance.now();
    const status = ({ endpoint }: { readonly endpoint: string }) => this.caller.at(endpoint, STATUS, {}, { timeoutMs });
    const known = this.servers.flatMap((row) => (row.status === undefined ? [] : row.endpoint));
    const rows = await gatherStatus({ status }, known.length > 0 ? known : this.caller.endpoints);
    const isAnswered = rows.some((row) => row.status !== undefined);
    this.servers = isAnswered || known.length === 0 ? rows : this.servers;
    return isAnswered;
  }
}

/** If every server refuses, no later sample can show anything. */
function isRefusal(error: unknown): boolean {
  return hasCode(error, "permission-denied", "unauthenticated") || isHandshakeRefused(error);
}

function gapOf(error: unknown): string {
  return isServerAway(error) ? GAP.silent : `gives no counts (${messageOf(error)})`;
}
