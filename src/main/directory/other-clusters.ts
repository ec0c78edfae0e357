/**
 * The clusters that have called this server with another token, as empty files in its store. Tokens are settings, and may be changed or
 * dropped. Without these files the server would then take itself for a second store of such a cluster, and stop.
 */
import type { FileSystem } from "../../core/ports/file.ts";
import { type ClusterId, clusterId } from "../../paxos/terms/ids.ts";

const PREFIX = "other-cluster-";
const NAME = new RegExp(`^${PREFIX}([0-9a-f]{1,16})$`);

export type OtherClusters = {
  /** Those of earlier starts. */
  readonly known: readonly ClusterId[];
  /** Records those that are new. After a failure, the next call tries again. */
  remember(ids: Iterable<ClusterId>): void;
};

export async function openOtherClusters(fileSystem: FileSystem, store: string): Promise<OtherClusters> {
  const names = await fileSystem.list(store);
  const known = names.flatMap((name) => NAME.exec(name)?.[1] ?? []).map((digits) => clusterId(BigInt(`0x${digits}`)));
  const recorded = new Set(known);
  const record = async (id: ClusterId): Promise<void> => {
    const file = await fileSystem.open(`${store}/${PREFIX}${id.toString(16)}`, { mode: "create", durable: false });
    await file.close();
    await fileSystem.syncDirectory(store);
  };
  return {
    known,
    remember(ids) {
      for (const id of ids) {
        if (!recorded.has(id)) {
          recorded.add(id);
          record(id).catch(() => recorded.delete(id));
        }
      }
    },
  };
}
