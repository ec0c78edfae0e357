/** A cluster as people start it on their own machine, by `synod up`, and calls with its secret. It must leave no process behind. */

import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { DescMessage, DescMethodUnary, MessageInitShape, MessageShape } from "@bufbuild/protobuf";
import { Caller } from "../../src/client/calls/caller.ts";
import { StoreError } from "../../src/client/error.ts";
import { AdminClient, methodOf } from "../../src/connect/admin-client.ts";
import { ending, freePorts, SECRET, spawnSynod } from "./processes.ts";
import { serverTimeouts } from "./timeouts.ts";
import { until, within } from "./wait.ts";

/** A server that stands still is left for the next after this. */
const CALL_MS = 3000;

type Variables = Readonly<Record<string, string>>;

export class Up {
  /** Client addresses, by number from 0. */
  readonly endpoints: readonly string[];
  private readonly child: ReturnType<typeof spawnSynod>;
  /** Its working directory, removed in the end. */
  readonly folder: string;
  /** The one that answered last comes first. */
  private readonly order: string[];
  private readonly caller: Caller;
  private said = "";

  private constructor(folder: string, endpoints: readonly string[], args: readonly string[], env: Variables = {}) {
    this.folder = folder;
    this.endpoints = endpoints;
    this.order = [...endpoints];
    this.caller = new Caller(endpoints, { secret: SECRET, timeoutMs: CALL_MS, dialTimeoutMs: CALL_MS });
    this.child = spawnSynod(["up", ...args], { cwd: folder, env: { ...serverTimeouts(endpoints.length), ...env } });
    for (const stream of [this.child.stdout, this.child.stderr]) {
      stream.setEncoding("utf8").on("data", (text: string) => {
        this.said += text;
      });
    }
  }

  /** Resolves once `count` servers follow one coordinator. */
  static async start(count: number, env: Variables = {}): Promise<Up> {
    const [port = 0] = await freePorts(2 * count);
    const folder = mkdtempSync(join(tmpdir(), "synod-up-"));
    const endpoints = Array.from({ length: count }, (_, index) => `127.0.0.1:${port + index}`);
    return await Up.ready(new Up(folder, endpoints, [String(count), "--port", `${port}`, "--paxos-port", `${port + count}`], env));
  }

  /** Ends it as Ctrl-C does, and runs `synod up` again on its data. */
  async restart(): Promise<Up> {
    await this.end();
    return await Up.ready(new Up(this.folder, this.endpoints, []));
  }

  private static async ready(up: Up): Promise<Up> {
    try {
      await until("synod up to be ready", () => (up.said.includes("Ready.") ? true : null));
      return up;
    } catch (error) {
      await up.stop();
      throw new Error(`synod up did not start its servers:\n${up.said}`, { cause: error });
    }
  }

  /** Its output so far. */
  get output(): string {
    return this.said;
  }

  /** The web page's token, from the address that was printed. */
  get token(): string {
    return /#token=(\S+)/.exec(this.said)?.[1] ?? "";
  }

  /** The processes of the servers that run, by number from 1, as `synod up` wrote them down. */
  get pids(): ReadonlyMap<number, number> {
    const path = join(this.folder, "synod-data", "up.json");
    const file = existsSync(path) ? readFileSync(path, "utf8") : '{"servers":[]}';
    const { servers } = JSON.parse(file) as { readonly servers: ReadonlyArray<{ readonly number: number; readonly pid: number }> };
    return new Map(servers.map(({ number, pid }) => [number, pid]));
  }

  /** Gives the prompt a command. */
  type(line: string): void {
    this.child.stdin.write(`${line}\n`);
  }

  admin(): AdminClient {
    return new AdminClient({ endpoints: this.endpoints });
  }

  /** One call with the secret, at the first server that answers and is not among `except`, numbers from 1. */
  async call<I extends DescMessage, O extends DescMessage>(
    method: DescMethodUnary<I, O>,
    request: MessageInitShape<I>,
    except: readonly number[] = [],
  ): Promise<MessageShape<O>> {
    let last: unknown;
    for (const endpoint of this.order.filter((one) => !except.includes(this.endpoints.indexOf(one) + 1))) {
      try {
        const answer = await this.caller.at(endpoint, methodOf<I, O>(method), request);
        this.order.sort((a, b) => Number(b === endpoint) - Number(a === endpoint));
        return answer;
      } catch (error) {
        last = error;
        if (!(error instanceof StoreError && (error.code === "connection" || error.code === "timeout"))) {
          throw error;
        }
      }
    }
    throw last;
  }

  /** Ends it as Ctrl-C does, and removes its data. */
  async stop(): Promise<void> {
    await this.end();
    rmSync(this.folder, { recursive: true, force: true });
  }

  private async end(): Promise<void> {
    await this.caller.close();
    this.child.kill("SIGTERM");
    await within("synod up to end", ending(this.child));
  }
}
