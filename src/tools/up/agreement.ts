/** Polls servers until they agree on a coordinator. It must never wait without a timeout. */
import { setTimeout as delay } from "node:timers/promises";
import type { StatusResponse } from "../../api/gen/admin_pb.ts";
import { gatherStatus, type ServerRow } from "../../api/operator/gather.ts";
import { membersOf } from "../../api/operator/members.ts";
import { present } from "../../base/assert.ts";
import type { AdminClient } from "../../connect/admin-client.ts";

const POLL_MS = 100;

export type WaitOptions = {
  readonly timeoutMs: number;
  /** The known Paxos addresses, by client address. */
  readonly paxosOf?: ReadonlyMap<string, string>;
  /** Ends the waiting. */
  readonly signal: AbortSignal;
};

/** The coordinator's Paxos address once every server of `endpoints` follows it, or undefined with the last rows when time is up. */
export async function waitForAgreement(
  client: AdminClient,
  endpoints: () => readonly string[],
  options: WaitOptions,
): Promise<{ readonly coordinator: string | undefined; readonly rows: readonly ServerRow[] }> {
  const endsAt = performance.now() + options.timeoutMs;
  for (;;) {
    const rows = await gatherStatus(client, endpoints(), options.paxosOf);
    const coordinator = agreedCoordinator(rows, endpoints().length);
    if (coordinator !== undefined || performance.now() >= endsAt || options.signal.aborted) {
      return { coordinator, rows };
    }
    await delay(POLL_MS);
  }
}

/** The status of the first server that the agreed `coordinator` has as a member. One that was removed answers only for a moment. */
export function firstMemberOf(rows: readonly ServerRow[], coordinator: string): StatusResponse {
  const answers = rows.flatMap(({ status }) => status ?? []);
  const view = present(
    answers.find(({ paxosAddress }) => paxosAddress === coordinator),
    "the agreed coordinator has answered",
  );
  return answers.find(({ replicaId }) => membersOf(view).some((member) => member.replicaId === replicaId)) ?? view;
}

function agreedCoordinator(rows: readonly ServerRow[], expected: number): string | undefined {
  const answers = rows.flatMap((row) => (row.status === undefined ? [] : [row.status]));
  const followed = new Set(answers.map((status) => status.coordinator));
  const [coordinator] = followed;
  const works = answers.some((status) => status.role === "coordinator" && status.paxosAddress === coordinator && status.blocked === "");
  return followed.size === 1 && works && expected > 0 && answers.length >= expected ? coordinator : undefined;
}
