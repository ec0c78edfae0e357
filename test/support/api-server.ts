/** One kube-apiserver on the loopback interface, and requests to it. It must never repeat a request: the scenario counts failures. */
import assert from "node:assert/strict";
import type { ChildProcess } from "node:child_process";
import { generateKeyPairSync, randomUUID } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { askHttp, type HttpAnswer, type HttpAsk, openHttp } from "./http-ask.ts";
import { ending, startLogged } from "./processes.ts";
import { Hopeless, until } from "./wait.ts";

const START_MS_MAX = 180_000;
/** The last line of a watch that is over. */
export const WATCH_ENDED = "ERROR the API server ended the watch";

/** The fields of a Kubernetes object or list that the scenario reads. */
export type Resource = {
  readonly metadata: { readonly name: string; readonly resourceVersion: string; readonly continue?: string };
  readonly items?: readonly Resource[];
};

/** The API server. Paths are relative to the namespace `default` unless they begin with a slash. */
export class ApiServer {
  private readonly folder: string;
  private readonly port: number;
  private readonly token = randomUUID();
  private child: ChildProcess | undefined;

  constructor(folder: string, port: number) {
    this.folder = folder;
    this.port = port;
  }

  /** Everything that it has logged. */
  get log(): string {
    return readFileSync(join(this.folder, "apiserver.log"), "utf8");
  }

  /** Starts the process with these flags added, and waits until it is ready. */
  async start(flags: readonly string[]): Promise<void> {
    const [key, tokens] = [join(this.folder, "accounts.key"), join(this.folder, "tokens.csv")];
    writeFileSync(key, generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey.export({ type: "pkcs1", format: "pem" }));
    writeFileSync(tokens, `${this.token},admin,admin,system:masters\n`);
    const command = [
      ...["kube-apiserver", "--bind-address=127.0.0.1", `--secure-port=${this.port}`, `--cert-dir=${this.folder}`],
      // It refuses to advertise a loopback address. This one is reserved for documentation, and nothing connects to it.
      ...["--advertise-address=192.0.2.1", "--service-cluster-ip-range=10.0.0.0/24"],
      ...[`--token-auth-file=${tokens}`, "--authorization-mode=RBAC", "--service-account-issuer=https://localhost"],
      ...[`--service-account-key-file=${key}`, `--service-account-signing-key-file=${key}`],
    ];
    const child = startLogged([...command, ...flags], join(this.folder, "apiserver.log"));
    this.child = child;
    const isReady = async (): Promise<true | null> => {
      if (child.exitCode !== null) {
        throw new Hopeless(`kube-apiserver exited with status ${child.exitCode}`);
      }
      return ((await this.ask("GET", "")).status === 200 && (await this.ask("GET", "/readyz")).status === 200) || null;
    };
    await until("kube-apiserver to be ready", isReady, START_MS_MAX);
  }

  /** kill -9, and waits for the end. It can be started again. */
  async kill(): Promise<void> {
    await (this.child?.kill("SIGKILL") && ending(this.child));
  }

  /** The answer, with any status. */
  ask(method: string, path: string, body?: object): Promise<HttpAnswer> {
    return askHttp(...this.request(method, path, body));
  }

  /** The answer to a request that must succeed. */
  async call(method: string, path: string, body?: object): Promise<Resource> {
    const { status, text } = await this.ask(method, path, body);
    assert.ok(status < 300, `${method} ${path}: ${status} ${text}`);
    return JSON.parse(text) as Resource;
  }

  /** Watches a kind of object after `since`, or from now on, and never reconnects. The returned list grows by lines such as `ADDED name`. */
  async watch(kind: string, since?: string): Promise<readonly string[]> {
    const resourceVersion = since ?? (await this.call("GET", `${kind}?limit=1`)).metadata.resourceVersion;
    const input = await openHttp(...this.request("GET", `${kind}?watch=1&resourceVersion=${resourceVersion}`));
    const events: string[] = [];
    const lines = createInterface({ input }).on("error", () => events.push("ERROR the connection broke"));
    lines.on("close", () => events.push(WATCH_ENDED));
    lines.on("line", (line) => {
      const { type, object } = JSON.parse(line) as { type: string; object: Resource };
      events.push(`${type} ${type === "ERROR" ? line : object.metadata.name}`);
    });
    return events;
  }

  /** The sum of a metric over the series that have all these labels. */
  async metric(name: string, ...labels: readonly string[]): Promise<number> {
    return (await this.ask("GET", "/metrics")).text
      .split("\n")
      .filter((line) => line.startsWith(`${name}{`) && labels.every((label) => line.includes(label)))
      .reduce((sum, line) => sum + Number(line.split(" ").at(-1)), 0);
  }

  private request(method: string, path: string, body?: object): [address: string, path: string, body: string, HttpAsk] {
    const ca = readFileSync(join(this.folder, "apiserver.crt"), "utf8");
    const absolute = path.startsWith("/") ? path : `/api/v1/namespaces/default/${path}`;
    return [
      `127.0.0.1:${this.port}`,
      absolute,
      JSON.stringify(body) ?? "",
      { method, ca, headers: { authorization: `Bearer ${this.token}` } },
    ];
  }
}
