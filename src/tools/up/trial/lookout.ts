/** Polls the servers for their ids, the coordinator and the members. It waits for a slow server only to find the coordinator. */
import { setTimeout as delay } from "node:timers/promises";
import type { Member, StatusResponse } from "../../../api/gen/admin_pb.ts";
import { newest } from "../../../api/operator/diagnosis.ts";
import { membersOf, newestOf } from "../../../api/operator/members.ts";
import type { AdminClient } from "../../../connect/admin-client.ts";
import type { Cluster } from "../cluster.ts";
import type { PlannedServer } from "../plan.ts";

const LOOK_EVERY_MS = 250;
/** The wait for a status doubles while late answers hide the coordinator, and halves again. */
const STATUS_MS_MIN = 250;
const STATUS_MS_MAX = 8000;

export class Lookout {
  /** The members as a coordinator has them, or else the most advanced server; empty while they are not known. */
  members: readonly Member[] = [];
  /** The id of the server that coordinates; 0 if none does. */
  coordinator = 0;
  private readonly cluster: Cluster;
  private readonly client: AdminClient;
  private isClosed = false;
  private statusMs = STATUS_MS_MIN;

  constructor(cluster: Cluster, client: AdminClient) {
    this.cluster = cluster;
    this.client = client;
  }

  /** Until `close`, polls whenever `isWanted` holds, and calls `onLook` after each round. */
  async watch(isWanted: () => boolean, onLook: () => Promise<void>): Promise<void> {
    while (!this.isClosed) {
      if (isWanted()) {
        await this.look();
        await onLook();
      } else {
        this.coordinator = 0; // without polling the value would go stale
      }
      await delay(LOOK_EVERY_MS, undefined, { ref: false });
    }
  }

  close(): void {
    this.isClosed = true;
    this.client.close();
  }

  isMember(number: number): boolean {
    return this.members.some(({ replicaId }) => Number(replicaId) === this.cluster.ids.get(number));
  }

  isRemoved(number: number): boolean {
    return this.members.length > 0 && !this.isMember(number);
  }

  /** Asks once. */
  async look(): Promise<void> {
    const { running, ids } = this.cluster;
    const known: StatusResponse[] = [];
    const silent: number[] = [];
    const ask = async ({ number, clientAddress }: PlannedServer): Promise<void> => {
      const status = await this.client.status({ endpoint: clientAddress, timeoutMs: this.statusMs }).catch(() => null);
      // A server that was joined by hand may have the address.
      if (status?.breakable && status.replicaId !== 0n) {
        known.push(status);
        ids.set(number, Number(status.replicaId));
      } else {
        silent.push(number);
      }
    };
    await Promise.all(running.filter(({ isPaused }) => !isPaused).map(({ planned }) => ask(planned)));
    // A server that was cut off may briefly believe that it still coordinates, so the higher ballot wins.
    // Only the servers of `synod up` are asked. If a joiner coordinates, its followers speak for it.
    const [first] = known
      .filter((one) => one.blocked === "" && (one.role === "coordinator" || ![0, ...ids.values()].includes(coordinatorOf(one))))
      .sort((a, b) => roundOf(b) - roundOf(a));
    const late = first === undefined ? silent : [];
    this.statusMs = late.length > 0 ? Math.min(STATUS_MS_MAX, this.statusMs * 2) : Math.max(STATUS_MS_MIN, this.statusMs / 2);
    if (late.some((number) => ids.get(number) === this.coordinator)) {
      return; // it runs, and nobody has taken its place
    }
    const view = first ?? newest(known);
    this.members = view === undefined ? this.members : membersOf(view);
    this.coordinator = first === undefined ? 0 : coordinatorOf(first);
  }
}

function coordinatorOf({ members, coordinator }: StatusResponse): number {
  return Number(newestOf(members, coordinator)?.replicaId ?? 0);
}

function roundOf({ ballot }: StatusResponse): number {
  return Number.parseInt(ballot, 10);
}
