/** The servers of one store in one scene, and the places of the rows that run on them. */
import { existsSync, renameSync } from "node:fs";
import { join } from "node:path";
import type { Security } from "../../src/grpc/tls/client.ts";
import type { Servers } from "../../test/support/stores.ts";
import { until } from "../../test/support/wait.ts";
import { type System, start } from "../common/systems.ts";
import { type Api, GrpcApi, JsonApi } from "./api.ts";
import type { Input } from "./input.ts";
import type { Case, Place, Scene } from "./row.ts";

/** A place, with what only the measurement may use. */
export type Visit = Place & { readonly chargedMicros: () => number; readonly leave: () => Promise<void> };

export type StageOptions = {
  readonly newInput: () => Input;
  /** The folder for CPU profiles, if they are wanted. */
  readonly profiles?: string | undefined;
};

function withProfiler(system: System, folder: string): System {
  const variables = [`NODE_OPTIONS=--import=${new URL("profiler.ts", import.meta.url)}`, `WIDE_PROFILES=${folder}`];
  return { ...system, options: { ...system.options, program: ["env", ...variables, ...(system.options.program ?? [])] } };
}

const fileNameOf = (row: string, { scale }: Input): string => `${row.replaceAll("/", "_")}.x${scale}`;

export class Stage {
  /** What the scene's `fill` returned. */
  data: unknown;
  /** No row has run here yet. */
  isCold = true;
  readonly system: System;
  readonly servers: Servers;
  private readonly options: StageOptions;
  private leader = 0;

  private constructor(system: System, servers: Servers, options: StageOptions) {
    this.system = system;
    this.servers = servers;
    this.options = options;
  }

  /** Starts the servers and fills them. The caller must close `servers`. */
  static async open(plain: System, scene: Scene<unknown>, options: StageOptions): Promise<Stage> {
    const system = scene.setUp?.(plain) ?? plain;
    const servers = await start(options.profiles === undefined ? system : withProfiler(system, options.profiles), scene.servers ?? 1);
    const stage = new Stage(system, servers, options);
    try {
      stage.leader = await servers.leader();
      const visit = stage.visit({ name: "scene", via: "grpc" });
      stage.data = await scene.fill(visit);
      await visit.leave();
      return stage;
    } catch (error) {
      await servers.close();
      throw error;
    }
  }

  visit({ name, via }: Pick<Case, "name" | "via">): Visit {
    const { system, servers } = this;
    const { ca, own } = system.options;
    const security: Security | undefined = ca === undefined ? undefined : { kind: "certificate", ca, own };
    const address = servers.endpoint(this.leader);
    const input = this.options.newInput();
    const actions: (() => unknown)[] = [];
    const kept = (api: Api): Api => {
      api.token = servers.token;
      actions.push(() => api.close());
      return api;
    };
    const connect = (to = address): Api => kept(via === "json" ? new JsonApi(to) : new GrpcApi(to, security));
    const { profiles } = this.options;
    let charged = 0;
    return {
      system,
      servers,
      address,
      input,
      connect,
      api: connect(),
      grpc: kept(new GrpcApi(address, security)),
      prefix: `/${name}/`,
      env: profiles === undefined ? {} : { NODE_OPTIONS: `--cpu-prof --cpu-prof-dir=${join(profiles, fileNameOf(name, input))}` },
      atEnd: (action) => void actions.push(action),
      charge: (micros) => {
        charged += micros;
      },
      chargedMicros: () => charged,
      leave: async () => {
        for (let action = actions.pop(); action !== undefined; action = actions.pop()) {
          await action();
        }
      },
    };
  }

  /** Runs `body`, and saves a CPU profile of the leader meanwhile if those are wanted. */
  async profiled(row: string, body: () => Promise<void>): Promise<void> {
    const { profiles, newInput } = this.options;
    const { pid } = this.servers.cluster.server(this.leader);
    if (profiles === undefined || pid === undefined) {
      return body();
    }
    process.kill(pid, "SIGUSR2");
    await body().finally(() => process.kill(pid, "SIGUSR2"));
    const written = join(profiles, `${pid}`);
    await until("the server's profile", () => existsSync(written) || null);
    renameSync(written, join(profiles, `${fileNameOf(row, newInput())}.cpuprofile`));
  }
}
