/** Polls all servers for the coordinator and the members, for as long as that is needed. It waits for a slow server only to find the coordinator. */
import { setTimeout as delay } from "node:timers/promises";
import type { StatusResponse } from "../../../api/gen/admin_pb.ts";
import { membersOf, newestOf } from "../../../api/operator/members.ts";
import type { AdminClient } from "../../../connect/admin-client.ts";
import type { Cluster } from "../cluster.ts";

const LOOK_EVERY_MS = 250;
/** The wait for a status doubles while late answers hide the coordinator, and halves again. */
const STATUS_MS_MIN = 250;
const STATUS_MS_MAX = 8000;

export class Lookout {
  /** The newest status of a coordinator, or else of the server with the newest membership; null before any answer. */
  view: StatusResponse | null = null;
  /** The Paxos address of the server that coordinates; empty if none does. */
  coordinator = "";
  private readonly cluster: Cluster;
  private readonly client: AdminClient;
  private isLooking = false;
  private statusMs = STATUS_MS_MIN;

  constructor(cluster: Cluster, client: AdminClient) {
    this.cluster = cluster;
    this.client = client;
  }

  /** Polls while `isWanted` holds, and calls `onLook` after each round. */
  async watch(isWanted: () => boolean, onLook: () => void): Promise<void> {
    if (this.isLooking) {
      return; // the running loop continues
    }
    this.isLooking = true;
    while (isWanted()) {
      await this.look();
      onLook();
      await delay(LOOK_EVERY_MS);
    }
    this.isLooking = false;
    this.coordinator = ""; // without polling the value would go stale
  }

  /** The Paxos addresses of the members; empty while they are not known. */
  get members(): readonly string[] {
    return this.view === null ? [] : membersOf(this.view).map(({ paxosAddress }) => paxosAddress);
  }

  /** The id by which the page names the server at this Paxos address; 0 if it is not known. */
  idAt(paxosAddress: string): number {
    return Number(newestOf(this.view?.members ?? [], paxosAddress)?.replicaId ?? 0);
  }

  /** Whether `synod up` has no server at this Paxos address: somebody has joined it by hand. */
  isJoiner(paxosAddress: string): boolean {
    return paxosAddress !== "" && !this.cluster.plan.servers.some((planned) => planned.paxosAddress === paxosAddress);
  }

  /** Asks once. */
  async look(): Promise<void> {
    const asked = this.cluster.running.filter(({ isPaused }) => !isPaused);
    const answers = await Promise.all(
      asked.map(({ planned }) => this.client.status({ endpoint: planned.clientAddress, timeoutMs: this.statusMs }).catch(() => null)),
    );
    const known = answers.filter((answer) => answer !== null);
    // A server that was cut off may briefly believe that it still coordinates, so the higher ballot wins.
    // Only the servers of `synod up` are asked. If a joiner coordinates, its followers speak for it.
    const [first] = known
      .filter(({ role, blocked, coordinator }) => blocked === "" && (role === "coordinator" || this.isJoiner(coordinator)))
      .sort((a, b) => roundOf(b) - roundOf(a));
    const [newest] = known.toSorted((a, b) => Number((b.configuration?.epoch ?? 0n) - (a.configuration?.epoch ?? 0n)));
    const late = first === undefined ? asked.filter((_, index) => answers[index] === null) : [];
    this.statusMs = late.length > 0 ? Math.min(STATUS_MS_MAX, this.statusMs * 2) : Math.max(STATUS_MS_MIN, this.statusMs / 2);
    if (late.some(({ planned }) => planned.paxosAddress === this.coordinator)) {
      return; // it runs, and nobody has taken its place
    }
    this.view = first ?? newest ?? this.view;
    this.coordinator = this.isLooking ? (first?.coordinator ?? "") : "";
  }
}

function roundOf({ ballot }: StatusResponse): number {
  return Number.parseInt(ballot, 10);
}
