/**
 * The calls of a lease's holder, made in the server's process and past its API. The API lengthens a lease until it outlasts an election,
 * which would hide a broken rule of PROTOCOL §5.3 from all but the rarest runs.
 */
import type { LeaseId } from "../../src/core/kv/model.ts";
import type { Command } from "../../src/core/kv/operations/command.ts";
import type { Reply } from "../../src/core/kv/operations/reply.ts";
import type { Server } from "../../src/core/server/server.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { MICROS_A_MILLI } from "../engine/engine.ts";
import { creation, type LeaseCalls, type Visit } from "./lease-calls.ts";

type World = Pick<Cluster, "engine" | "machines" | "server" | "caller">;
type Waiter<T> = { readonly deadline: number; readonly done: (answer: T) => void; readonly fail: () => void };

export class ShortLeases implements LeaseCalls {
  private readonly cluster: World;

  constructor(cluster: World) {
    this.cluster = cluster;
  }

  async grant(visit: Visit, lease: LeaseId, ttlSeconds: number): Promise<number | undefined> {
    const reply = await this.submit(visit, { kind: "grantLease", lease, ttlSeconds });
    return reply?.kind === "leaseGranted" ? ttlSeconds : reply?.kind === "error" && reply.error.kind === "lease-exists" ? 0 : undefined;
  }

  async renew(visit: Visit, lease: LeaseId): Promise<number | undefined> {
    const seconds = await this.ask<number | null>(visit, (server, waiter) => server.leases.renew(lease, waiter));
    return seconds === null ? 0 : seconds;
  }

  async revoke(visit: Visit, lease: LeaseId): Promise<true | undefined> {
    return (await this.submit(visit, { kind: "revokeLease", lease })) && true;
  }

  async create(visit: Visit, lease: LeaseId, name: string): Promise<boolean | undefined> {
    const reply = await this.submit(visit, creation(lease, name));
    return reply && reply.kind === "txn" && reply.succeeded;
  }

  private submit(visit: Visit, command: Command): Promise<Reply | undefined> {
    return this.ask<Reply>(visit, (server, waiter) => server.submit(command, waiter, undefined, this.cluster.caller));
  }

  private ask<T>({ server: index, waitMs }: Visit, run: (server: Server, waiter: Waiter<T>) => void): Promise<T | undefined> {
    const { engine, machines } = this.cluster;
    const server = this.cluster.server(index);
    const waitMicros = waitMs * MICROS_A_MILLI;
    return new Promise((resolve) => {
      const done = (answer?: T): void => {
        timer.cancel();
        engine.stir();
        resolve(answer);
      };
      const timer = engine.after(server === null ? 0 : waitMicros, done);
      machines[index]?.host?.enter(() => server && run(server, { deadline: server.nowMicros() + waitMicros, done, fail: () => done() }));
    });
  }
}
