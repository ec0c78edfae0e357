/** The members of the cluster, for every component. It must never ask them: the shell does, once for all. */
import { createContext } from "preact";
import { useContext } from "preact/hooks";
import { present } from "../../src/base/assert.ts";
import type { Cluster, Members } from "./members.ts";

export const MembersContext = createContext<Members | undefined>(undefined);
export const ClusterContext = createContext<Cluster | undefined>(undefined);

/** The object through which components call the cluster. */
export function useMembers(): Members {
  return present(useContext(MembersContext), "the shell gives it");
}

/** The newest statuses of all servers, asked for every second. Undefined until the first server answers. */
export function useCluster(): Cluster | undefined {
  return useContext(ClusterContext);
}

/** The last revision that some server has lost to a compaction; 0 before the first. */
export function useCompacted(): number {
  return Math.max(0, ...(useCluster()?.rows ?? []).map(({ status }) => Number(status?.compactedRevision ?? 0)));
}
