/**
 * One release of the chart. The real helm installs it at a real API server. This file stands in for the controllers and kubelets: it reads
 * the objects back from there, and runs their pods.
 */
import assert from "node:assert/strict";
import { chmodSync, chownSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { askHttp } from "../support/http-ask.js";
import { until } from "../support/wait.js";
import { type Container, type Containers, JOB_HOST } from "./containers.js";
import { CHART, output } from "./tools.js";

type Probe = { readonly httpGet: { readonly path: string; readonly port: string } };
type ContainerSpec = Record<"startupProbe" | "livenessProbe" | "readinessProbe", Probe> & {
  readonly command: readonly string[];
  readonly env: ReadonlyArray<{ readonly name: string; readonly value?: string }>;
  readonly ports: ReadonlyArray<{ readonly name: string; readonly containerPort: number }>;
  readonly volumeMounts: ReadonlyArray<{ readonly name: string; readonly mountPath: string; readonly readOnly?: boolean }>;
};
type PodSpec = {
  readonly containers: readonly [ContainerSpec];
  readonly securityContext: { readonly runAsUser: number; readonly fsGroup: number };
  readonly volumes: ReadonlyArray<{
    readonly name: string;
    readonly secret?: { readonly secretName: string; readonly defaultMode: number };
    readonly persistentVolumeClaim?: { readonly claimName: string };
  }>;
};

export class Release {
  /** Also that of its StatefulSet, Secret and Service. */
  readonly name: string;
  private readonly containers: Containers;

  constructor(name: string, containers: Containers) {
    this.name = name;
    this.containers = containers;
    containers.publish(name, 1);
  }

  /** Installs or upgrades, and keeps the earlier values. */
  async set(...values: readonly string[]): Promise<void> {
    await output(["helm", "upgrade", "--install", "--reuse-values", this.name, CHART, ...values.map((value) => `--set=${value}`)]);
  }

  async read(kind: string, name = this.name) {
    return JSON.parse(await output(["kubectl", "get", kind, name, "-o", "json"]));
  }

  /** The folder that stands for a claim. */
  claim(name: string): string {
    return join(this.containers.folder, name);
  }

  /** Starts these pods together, and waits until they pass their probes. */
  async start(...ordinals: readonly number[]): Promise<void> {
    const { serviceName, replicas, template } = (await this.read("statefulset")).spec;
    for (const ordinal of ordinals) {
      assert.ok(ordinal < replicas);
      this.containers.start(await this.pod(ordinal));
      this.containers.publish(`${this.name}-${ordinal}.${serviceName}.default.svc.cluster.local`, ordinal);
    }
    const [{ startupProbe, livenessProbe, readinessProbe, ports }] = (template.spec as PodSpec).containers;
    for (const { httpGet } of [startupProbe, livenessProbe, readinessProbe]) {
      for (const ordinal of ordinals) {
        const address = `${this.containers.network.addressOf(ordinal)}:${ports.find(({ name }) => name === httpGet.port)?.containerPort}`;
        const passes = async (): Promise<true | null> =>
          (await askHttp(address, httpGet.path, "", { method: "GET" })).status === 200 || null;
        await until(`${httpGet.path} of pod ${ordinal}`, passes);
      }
    }
  }

  /** As the deletion of a pod does. */
  async stop(ordinal: number): Promise<void> {
    assert.equal((await this.containers.end(`${this.name}-${ordinal}`, "SIGTERM")).status, 0);
  }

  async loseVolume(ordinal: number): Promise<void> {
    await this.containers.end(`${this.name}-${ordinal}`, "SIGKILL");
    rmSync(this.claim(`data-${this.name}-${ordinal}`), { recursive: true });
  }

  /** As `kubectl exec`. */
  async exec(ordinal: number, ...command: readonly string[]): Promise<string> {
    return this.containers.run(await this.pod(ordinal), command);
  }

  async runBackupJob(): Promise<string> {
    const { spec } = (await this.read("cronjob", `${this.name}-backup`)).spec.jobTemplate.spec.template;
    return this.containers.run(await this.containerOf(spec, `${this.name}-backup`, JOB_HOST));
  }

  private async pod(ordinal: number): Promise<Container> {
    return this.containerOf((await this.read("statefulset")).spec.template.spec, `${this.name}-${ordinal}`, ordinal);
  }

  private async containerOf(pod: PodSpec, name: string, host: number): Promise<Container> {
    const [spec] = pod.containers;
    const env: Record<string, string> = {};
    const expand = (text: string): string => text.replace(/\$\((\w+)\)/g, (whole, variable) => env[variable] ?? whole);
    for (const variable of spec.env) {
      env[variable.name] = expand(variable.value ?? name); // the only variable without a value is the pod's name
    }
    const mounts = [];
    for (const mount of spec.volumeMounts) {
      mounts.push({ from: await this.volume(pod, name, mount.name), to: mount.mountPath, isReadOnly: mount.readOnly });
    }
    return { name, host, uid: pod.securityContext.runAsUser, command: spec.command.map(expand), env, mounts };
  }

  /** As the kubelet prepares it: it belongs to root, and to the pod's fsGroup. */
  private async volume({ volumes, securityContext }: PodSpec, pod: string, name: string): Promise<string> {
    const { secret, persistentVolumeClaim } = volumes.find((volume) => volume.name === name) ?? {};
    const folder = this.claim(persistentVolumeClaim?.claimName ?? `${name}-${pod}`);
    const own = (path: string, mode: number): void => {
      chownSync(path, 0, securityContext.fsGroup);
      chmodSync(path, mode);
    };
    if (mkdirSync(folder, { recursive: true }) !== undefined) {
      own(folder, 0o2775);
      for (const [key, value] of Object.entries<string>(secret ? (await this.read("secret", secret.secretName)).data : {})) {
        writeFileSync(join(folder, key), Buffer.from(value, "base64"));
        own(join(folder, key), secret?.defaultMode ?? 0);
      }
    }
    return folder;
  }
}
