/** etcd's runbook for changing members, on either store, as an operator's script follows it: each step is repeated until it succeeds. */
import { Cluster } from "../../src/api/gen/etcd/rpc_pb.ts";
import { ApiClient } from "./api-client.ts";
import { askHttp } from "./http-ask.ts";
import { pause, until, within } from "./wait.ts";

/** The timeout of the chart's probes. */
const PROBE_MS = 5000;
const CALL_MS = 5000;
/** etcd refuses a change until its members have been connected for 5 s. */
const REFUSED_PAUSE_MS = 200;

/** `token` is that of root, where users are on. */
export type Step = { readonly through: string; readonly peerUrl: string; readonly token?: string; readonly withinMs?: number };

/** `member add`, unless the URL is listed. */
export function addMember(step: Step): Promise<void> {
  return change(
    step,
    "added",
    (client, id) => id === undefined && client.call(Cluster.method.memberAdd, { peerURLs: [step.peerUrl] }, CALL_MS),
  );
}

/** `member remove`, if the URL is listed. */
export function removeMember(step: Step): Promise<void> {
  return change(step, "removed", (client, id) => id !== undefined && client.call(Cluster.method.memberRemove, { ID: id }, CALL_MS));
}

/** Polls each of `paths`, such as `/readyz`, until one of them passes. */
export async function awaitProbe(endpoint: string, paths: readonly string[], withinMs?: number): Promise<void> {
  let hasPassed = false;
  const probe = async (path: string): Promise<true | null> => {
    const { status } = await within(path, askHttp(endpoint, path, "", { method: "GET" }), PROBE_MS);
    hasPassed ||= status === 200;
    return hasPassed || null;
  };
  await Promise.race(paths.map((path) => until(`${path} to pass at ${endpoint}`, () => hasPassed || probe(path), withinMs)));
}

/** Repeats `attempt` until it succeeds. It gets the id of the member at the URL, since an attempt that failed may have been applied. */
async function change(step: Step, what: string, attempt: (client: ApiClient, id: bigint | undefined) => unknown): Promise<void> {
  const client = new ApiClient(step.through, step.token);
  const once = async (): Promise<true> => {
    try {
      const { members } = await client.call(Cluster.method.memberList, { linearizable: true }, CALL_MS);
      await attempt(client, members.find(({ peerURLs }) => peerURLs.some((url) => hostOf(url) === hostOf(step.peerUrl)))?.ID);
      return true;
    } catch (error) {
      await pause(REFUSED_PAUSE_MS);
      throw error;
    }
  };
  await until(`the member at ${step.peerUrl} to be ${what}`, once, step.withinMs).finally(() => client.close());
}

function hostOf(url: string): string {
  return new URL(url).host;
}
