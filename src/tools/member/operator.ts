/**
 * The client side of a membership change: reads the coordinator's view, requests the change, and waits until it is settled. It remembers
 * all client addresses, so it can continue if the server that it asked first is removed.
 */
import { setTimeout as delay } from "node:timers/promises";
import type { StatusResponse } from "../../api/gen/admin_pb.ts";
import { StartWait } from "../../client/calls/start-wait.ts";
import { StoreError } from "../../client/error.ts";
import { AdminClient, type MemberChange, type OperatorRequestOptions } from "../../connect/admin-client.ts";
import type { OperatorOptions } from "../../connect/client-options.ts";
import { StatusClient } from "../../connect/status-client.ts";

/** The interval between status calls during a wait. Milliseconds. */
const POLL_MS = 200;

export class Operator {
  private readonly options: OperatorOptions;
  private readonly client: StatusClient;
  private readonly startWait: StartWait;
  /** The given endpoints, then those of discovered members. */
  private endpoints: readonly string[];
  /** The view on which the requested changes are based. */
  private seen: StatusResponse | undefined;

  constructor(options: OperatorOptions) {
    this.options = { ...options, waitForStartMs: 0 };
    this.startWait = new StartWait({ ...options, failsFast: true });
    this.client = new StatusClient(options);
    this.endpoints = options.endpoints;
  }

  /** The coordinator's view or, without a coordinator, that of the first server that answers. Rejects with `StoreError`. */
  view(): Promise<StatusResponse> {
    return this.startWait.run(() => this.viewNow());
  }

  private async viewNow(): Promise<StatusResponse> {
    let failure: unknown;
    for (const endpoint of this.endpoints) {
      try {
        const first = await this.client.status({ endpoint });
        this.learn(first);
        this.seen = await this.coordinatorView(first);
        return this.seen;
      } catch (error) {
        failure = error;
      }
    }
    throw failure;
  }

  /** The status of each known server that answers. */
  async answers(): Promise<readonly StatusResponse[]> {
    const asked = await Promise.allSettled(this.endpoints.map((endpoint) => this.client.status({ endpoint })));
    const answers = asked.flatMap((one) => (one.status === "fulfilled" ? [one.value] : []));
    return [...new Map(answers.map((status) => [status.paxosAddress, status])).values()];
  }

  /** The id of the server that was named first, which `self` means. */
  async self(): Promise<bigint> {
    return (await this.client.status()).replicaId;
  }

  /** Asks for the change, through any server. Resolves with its slot, 0 if nothing had to be changed. */
  async change(change: MemberChange): Promise<number> {
    using client = this.clientOfAll();
    return await client.changeMembers(change, this.basis);
  }

  async handover(successor: string | undefined): Promise<string> {
    using client = this.clientOfAll();
    return await client.handover(successor, this.basis);
  }

  /** Waits until the configuration of `slot`, or a newer one, is settled. `isSettled` is false after a timeout. */
  async settled(slot: number, waitMs: number): Promise<{ readonly isSettled: boolean; readonly view: StatusResponse }> {
    const { isReached, view } = await this.until(waitMs, (now) => now.decidedSlot >= BigInt(slot) && now.configuration?.settled === true);
    return { isSettled: isReached, view };
  }

  /** Polls until `reached` holds or the time is up. Failed calls are repeated. */
  async until(
    waitMs: number,
    reached: (view: StatusResponse) => boolean | Promise<boolean>,
  ): Promise<{ readonly isReached: boolean; readonly view: StatusResponse }> {
    const endsAt = performance.now() + waitMs;
    for (;;) {
      const view = await this.view().catch((error: unknown) => {
        if (!(error instanceof StoreError) || performance.now() >= endsAt) {
          throw error;
        }
        return undefined;
      });
      if (view !== undefined && (await reached(view))) {
        return { isReached: true, view };
      }
      if (view !== undefined && performance.now() >= endsAt) {
        return { isReached: false, view };
      }
      await delay(POLL_MS);
    }
  }

  [Symbol.dispose](): void {
    this.client.close();
  }

  private get basis(): OperatorRequestOptions {
    return this.seen === undefined ? {} : { seen: this.seen };
  }

  private async coordinatorView(first: StatusResponse): Promise<StatusResponse> {
    const coordinator = first.members.find((member) => member.paxosAddress === first.coordinator);
    if (first.role === "coordinator" || coordinator === undefined || coordinator.clientAddress === "") {
      return first;
    }
    const other = await this.client.status({ endpoint: coordinator.clientAddress }).catch(() => first);
    return other.role === "coordinator" ? other : first;
  }

  private learn({ members }: StatusResponse): void {
    const announced = members.filter(({ kind }) => kind !== "other").map(({ clientAddress }) => clientAddress);
    this.endpoints = [...new Set([...this.endpoints, ...announced.filter((address) => address !== "")])];
  }

  private clientOfAll(): AdminClient {
    return new AdminClient({ ...this.options, endpoints: this.endpoints });
  }
}
