/** Runs the users of one cluster and their administrator, and feeds the checks of rights and of the audit log. */
import { nextInt, type Prng, splitPrng } from "../../src/base/prng.ts";
import type { KvStore } from "../../src/core/kv/kv-store.ts";
import type { Command } from "../../src/core/kv/operations/command.ts";
import type { Reply } from "../../src/core/kv/operations/reply.ts";
import type { Event } from "../../src/paxos/terms/effect.ts";
import { ApiClient, PLAIN_CALLER } from "../api/client.ts";
import { AuditChecker, AuditTrail } from "../checkers/store/audit.ts";
import type { Replay } from "../checkers/store/replay.ts";
import { type Asking, type Proof, RightsChecker } from "../checkers/store/rights.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { MICROS_A_MILLI } from "../engine/engine.ts";
import type { Tally } from "../engine/tally.ts";
import type { Origin } from "../model/model.ts";
import { type Observer, Violation } from "../observer.ts";
import { pick } from "../scenario/random.ts";
import type { UsersScenario } from "../scenario/scenario.ts";
import { administer, changePassword, ROLES } from "./administrator.ts";
import { firstValueOf, type Setting, Tenant, type Write } from "./tenant.ts";

/** The mean pause of the administrator. */
const ADMINISTER_MS = 250;
/** The time between two checks of the audit logs. */
const AUDIT_MS = 500;
/** A server that has started is greeted after each of these pauses. */
const GREETINGS_MS = [0, 2, 20];

export type TenantsOptions = {
  readonly users: UsersScenario;
  readonly replay: Replay;
  readonly cluster: () => Cluster;
  /** Selects the servers of another lineage, which nobody calls. */
  readonly isOutsider?: (server: number) => boolean;
  /** The tenants before a recovery, whose tokens these keep. */
  readonly before?: Tenants | undefined;
};

export class Tenants implements Observer, Setting {
  readonly replay: Replay;
  readonly rights: RightsChecker;
  isStopped = false;
  private readonly options: TenantsOptions;
  private readonly prng: Prng;
  private readonly audit: AuditChecker;
  /** By the state of a server, which a restart or a snapshot replaces. */
  private readonly trails = new WeakMap<KvStore, AuditTrail>();
  private readonly writes = new Map<string, { readonly write: Write; readonly trail: AuditTrail | undefined }>();
  private readonly proofs: ReadonlyMap<string, Proof[]>;
  private readonly tenants: readonly Tenant[];
  private counted: number;

  constructor(options: TenantsOptions, prng: Prng) {
    const { replay, before } = options;
    this.options = options;
    this.replay = replay;
    this.prng = prng;
    this.rights = new RightsChecker(replay);
    this.audit = new AuditChecker(replay);
    this.counted = before?.counted ?? 0;
    this.proofs = before?.proofs ?? new Map([...ROLES.keys()].map((name) => [name, []]));
    this.tenants = [...this.proofs].map(([name, proofs]) => new Tenant(name, this, proofs, splitPrng(prng)));
    replay.onRan.push((origin, command, reply) => this.ran(origin, command, reply));
  }

  get api(): ApiClient {
    return new ApiClient(this.cluster, PLAIN_CALLER);
  }

  get shape(): number | undefined {
    return this.options.users.shape;
  }

  get tally(): Tally {
    return this.cluster.tally;
  }

  /** One for each user; undefined before its first login. */
  get newestProofs(): readonly (Proof | undefined)[] {
    return [...this.proofs.values()].map((proofs) => proofs.at(-1));
  }

  private get cluster(): Cluster {
    return this.options.cluster();
  }

  start(): void {
    const { prng, cluster } = this;
    const root = new ApiClient(cluster);
    for (const { clock } of cluster.machines) {
      clock.synchronizeWall(); // signed tokens need that
    }
    for (const tenant of this.tenants) {
      tenant.start();
    }
    root.spawn(async () => {
      while (!this.isStopped) {
        administer(root, this.pickServer(), this.replay.model.users, prng);
        await root.sleep(nextInt(prng, 1, 2 * ADMINISTER_MS));
      }
    });
    root.spawn(async () => {
      for (;;) {
        await root.sleep(AUDIT_MS);
        for (const { index, server } of cluster.machines) {
          this.tally.add("audit: line demanded", this.trailOf(index)?.check(index, server?.store.appliedSlot ?? 0) ?? 0);
        }
      }
    });
  }

  stop(): void {
    this.isStopped = true;
  }

  stepped(_at: number, server: number, { kind }: Event): void {
    if (kind === "start" && !this.isStopped && this.isOwn(server)) {
      const { api } = this;
      api.spawn(async () => {
        for (const pauseMs of GREETINGS_MS) {
          await api.sleep(pauseMs);
          pick(this.prng, this.tenants).greet(server);
        }
      });
    }
  }

  audited(_at: number, server: number, lines: string): void {
    for (const line of this.isOwn(server) ? lines.trimEnd().split("\n") : []) {
      const name = this.audit.read(server, line);
      if (name !== undefined) {
        this.trailOf(server)?.named.add(name);
        this.tally.add(line.includes('"applied"') && line.includes('"address"') ? "audit: write after its call" : "audit: change");
      }
    }
  }

  count(): number {
    return ++this.counted;
  }

  pickServer(): number {
    const own = this.cluster.machines.filter(({ index }) => this.isOwn(index));
    return pick(this.prng, own).index;
  }

  asking(server: number, proof: Proof | undefined): Asking {
    const { engine, protocol, tally } = this.cluster;
    const isLate = proof !== undefined && engine.now > proof.endsAt;
    const known = Math.max(protocol.decidedAtStart(server), this.cluster.server(server)?.store.appliedSlot ?? 0);
    // A wall clock may still jump back before the server reads the request.
    return { proof, server, isExpired: () => isLate && tally.of("fault jump") === 0, decided: this.replay.slot, known };
  }

  expiry(): number {
    return this.cluster.engine.now + (this.options.users.tokenTtlMs + 1) * MICROS_A_MILLI;
  }

  revisionAt(server: number): number {
    return this.cluster.server(server)?.store.revision ?? 0;
  }

  changePassword(name: string): void {
    changePassword(new ApiClient(this.cluster), this.pickServer(), name, this.prng);
  }

  sends(value: string, write: Write): void {
    this.writes.set(value, { write, trail: this.trailOf(write.asking.server) });
  }

  private isOwn(server: number): boolean {
    return this.options.isOutsider?.(server) !== true;
  }

  private trailOf(server: number): AuditTrail | undefined {
    const store = this.isOwn(server) ? this.cluster.server(server)?.store : undefined;
    if (store !== undefined && !this.trails.has(store)) {
      this.trails.set(store, new AuditTrail());
    }
    return store && this.trails.get(store);
  }

  private ran(origin: Origin, command: Command, reply: Reply): void {
    this.rights.ran(origin, command, reply);
    const { ofTaker, ofAll } = this.audit.ran(origin, command, reply);
    if (command.kind === "auth" && reply.kind === "auth") {
      this.tally.add(`users: ${command.change.kind}`);
      for (const { index } of this.cluster.machines) {
        this.trailOf(index)?.due.push(...ofAll);
      }
    }
    const value = firstValueOf(command) ?? "";
    const { write, trail } = this.writes.get(value) ?? {};
    if (write !== undefined && reply.kind === "error") {
      this.tally.add(`users: ${reply.error.kind} by the log`);
    } else if (write !== undefined) {
      if (write.isRefused === true || write.revision !== undefined) {
        throw new Violation("rights", `${value} runs in slot ${origin.slot}, although it was refused or has run before`);
      }
      write.revision = reply.revision;
      this.rights.written(value, write.asking, origin.signature?.caller ?? 0);
      trail?.due.push(...ofTaker);
    }
  }
}
