/**
 * Reaches `synod up` through the servers that it started, any of which may be paused or dead. It must never hand a fault to a server
 * that has not just answered: a paused one would keep it.
 */
import type { DescMessage, DescMethodUnary, MessageInitShape, MessageShape } from "@bufbuild/protobuf";
import { type ProgressResponse, Trial } from "../../../src/api/gen/trial_pb.ts";
import type { ServerRow } from "../../../src/api/operator/gather.ts";
import { CallError } from "../../members/call-error.ts";
import type { Members } from "../../members/members.ts";
import { PIECE_MS } from "./latencies.ts";
import type { Fault } from "./presets.ts";

/** The other servers are tried after this at the earliest. */
const ANSWER_MS_MIN = 500;
/** After these faults a server answers no more. */
const SILENCING = ["kill", "pause"];

type Answer = { readonly endpoint: string; readonly told: ProgressResponse };

export class Messenger {
  /** The page's members. */
  rows: readonly ServerRow[] = [];
  private readonly members: Members;
  /** The server that answered last. */
  private endpoint: string;
  /** Faults leave one after another, so that none goes to a server which the one before has paused. */
  private queue: Promise<unknown> = Promise.resolve();
  private servers: ProgressResponse["servers"] = [];

  constructor(members: Members) {
    this.members = members;
    this.endpoint = members.via;
  }

  /** `after`: the newest piece of latencies that the caller has. */
  progress(after: bigint): Promise<ProgressResponse> {
    const answer = this.race([this.endpoint], after).catch(() => this.race(this.endpoints(), after));
    return answer.then(({ told }) => told);
  }

  /** A call to the server that answered last. */
  ask<I extends DescMessage, O extends DescMessage>(method: DescMethodUnary<I, O>, request: MessageInitShape<I>): Promise<MessageShape<O>> {
    return this.members.askAt(this.endpoint, method, request);
  }

  cause(fault: Fault): Promise<void> {
    const caused = this.queue.then(() => this.send(fault));
    this.queue = caused.catch(() => undefined); // the caller reports it
    return caused;
  }

  private async send({ kind, servers }: Fault): Promise<void> {
    const doomed = this.servers.filter(({ number }) => SILENCING.includes(kind) && servers.includes(number));
    const survivors = this.endpoints(doomed.map(({ replicaId }) => replicaId));
    // Without a survivor, `synod up` refuses the fault and says why.
    const { endpoint, told } = await this.race(survivors).catch(() => this.race(this.endpoints()));
    // By the clock of `synod up`, which may not be that of the browser.
    const askedMs = (told.firstPiece + BigInt(told.slowestUs.length)) * BigInt(PIECE_MS);
    await this.members.askAt(endpoint, Trial.method.fault, { kind, servers: [...servers], askedMs });
  }

  /** The members that `synod up` may have started, without those whose ids are in `except`. */
  private endpoints(except: readonly number[] = []): readonly string[] {
    return this.rows
      .filter(({ endpoint, replicaId, status }) => endpoint !== "" && status?.breakable !== false && !except.includes(replicaId))
      .map(({ endpoint }) => endpoint);
  }

  /** Asks all of `endpoints` at once, and takes the first answer. */
  private async race(endpoints: readonly string[], after = 0n): Promise<Answer> {
    const done = new AbortController();
    const options = { timeoutMs: ANSWER_MS_MIN, signal: done.signal };
    const asked = endpoints.map(
      async (endpoint): Promise<Answer> => ({
        endpoint,
        told: await this.members.askAt(endpoint, Trial.method.progress, { after }, options),
      }),
    );
    try {
      const answer = await Promise.any(asked);
      this.endpoint = answer.endpoint;
      this.servers = answer.told.servers;
      return answer;
    } catch (cause) {
      const errors: readonly unknown[] = cause instanceof AggregateError ? cause.errors : [];
      const refusal = errors.find((error) => error instanceof CallError && error.isAnswered);
      throw refusal ?? new Error("no server that synod up started answers", { cause });
    } finally {
      done.abort();
    }
  }
}
