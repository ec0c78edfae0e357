/**
 * Nodes and volumes that exist only in the API server, and a stand-in for their kubelets. No container runs: a job succeeds at once, and
 * a server is ready if it is not broken and a majority of three is not either.
 */
import type { ApiServer } from "../../support/api-server.ts";
import { pause } from "../../support/wait.ts";

export const BAD_IMAGE = "synod:bad";
const QUORUM = 2;
const VOLUMES = 12;

export type Pod = {
  readonly metadata: { readonly name: string; readonly uid: string; readonly deletionTimestamp?: string };
  readonly spec: { readonly nodeName?: string; readonly containers: readonly [{ readonly name: string; readonly image: string }] };
  readonly status: { readonly phase: string; readonly conditions?: ReadonlyArray<{ readonly type: string; readonly status: string }> };
};

export const isReady = ({ metadata, status }: Pod): boolean =>
  metadata.deletionTimestamp === undefined && status.conditions?.some((one) => one.type === "Ready" && one.status === "True") === true;
const isServer = ({ spec }: Pod): boolean => spec.containers[0].name === "synod";

export class MadeUpNodes {
  /** The uids of pods that do not work. Their successors do. */
  readonly broken = new Set<string>();
  /** The fewest servers that worked at once since this was last set. */
  fewestWorking = 0;
  private readonly api: ApiServer;

  constructor(api: ApiServer) {
    this.api = api;
  }

  async addNode(name: string): Promise<void> {
    const capacity = { cpu: "64", memory: "256Gi", pods: "100" };
    const status = { capacity, allocatable: capacity, conditions: [{ type: "Ready", status: "True" }] };
    await this.api.call("POST", "/api/v1/nodes", { metadata: { name, labels: { "kubernetes.io/hostname": name } }, status });
  }

  /** Any node can mount them. As in the clouds, a claim is bound only once a pod uses it. */
  async addVolumes(): Promise<void> {
    await this.api.call("POST", "/apis/storage.k8s.io/v1/storageclasses", {
      metadata: { name: "late", annotations: { "storageclass.kubernetes.io/is-default-class": "true" } },
      provisioner: "kubernetes.io/no-provisioner",
      volumeBindingMode: "WaitForFirstConsumer",
      allowVolumeExpansion: true,
    });
    const spec = { storageClassName: "late", capacity: { storage: "64Gi" }, accessModes: ["ReadWriteOnce"], hostPath: { path: "/none" } };
    for (let index = 0; index < VOLUMES; index++) {
      await this.api.call("POST", "/api/v1/persistentvolumes", { metadata: { name: `volume-${index}` }, spec });
    }
  }

  /** In the order of their names. */
  async servers(): Promise<readonly Pod[]> {
    return (await this.pods()).filter(isServer);
  }

  /** Plays the kubelets until the process ends. A write that meets a conflict is made again in the next round. */
  async run(): Promise<never> {
    for (;;) {
      const placed = (await this.pods()).filter(({ spec }) => spec.nodeName !== undefined);
      const working = placed.filter((pod) => isServer(pod) && this.works(pod));
      this.fewestWorking = Math.min(this.fewestWorking, working.length);
      for (const pod of placed) {
        await this.report(pod, working.includes(pod) && working.length >= QUORUM);
      }
      await pause(100);
    }
  }

  private works({ metadata, spec }: Pod): boolean {
    return metadata.deletionTimestamp === undefined && !this.broken.has(metadata.uid) && spec.containers[0].image !== BAD_IMAGE;
  }

  private async report(pod: Pod, ready: boolean): Promise<void> {
    const { name, uid, deletionTimestamp } = pod.metadata;
    const phase = isServer(pod) ? "Running" : "Succeeded";
    if (deletionTimestamp !== undefined) {
      await this.api.ask("DELETE", `pods/${name}`, { gracePeriodSeconds: 0, preconditions: { uid } });
    } else if (pod.status.phase !== phase || isReady(pod) !== ready) {
      const conditions = [{ type: "Ready", status: ready ? "True" : "False", lastTransitionTime: new Date().toISOString() }];
      await this.api.ask("PUT", `pods/${name}/status`, { ...pod, status: { ...pod.status, phase, conditions } });
    }
  }

  private async pods(): Promise<readonly Pod[]> {
    return JSON.parse((await this.api.ask("GET", "pods")).text).items;
  }
}
