/**
 * An operator's machines: members that run either store with the same flags, and a shell on each that runs the text of
 * docs/etcd/migration.md.
 */
import assert from "node:assert/strict";
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, dirname, join } from "node:path";
import { type ConnectOptions, connect } from "../../../src/client/index.ts";
import type { CutNetwork } from "../../support/cut-network.ts";
import { etcdFlags, etcdWithAllChecks } from "../../support/etcd.ts";
import { Host, type Variables } from "../../support/host.ts";
import { freePorts, ROOT, runProgram } from "../../support/processes.ts";
import type { Running } from "../../support/running.ts";
import type { Kind } from "../../support/stores.ts";
import { pause, until } from "../../support/wait.ts";

const PAGE = readFileSync(join(ROOT, "docs/etcd/migration.md"), "utf8");
const ETCD = etcdWithAllChecks()?.program;
export const skip = ETCD === undefined && "etcd 3.5.30 is not installed (scripts/fetch-etcd.sh)";

/** etcd's checks for corruption, at its start and every second, under the names that its release has for them. */
const CORRUPTION_CHECKS = `$(case $(etcd --version) in
  "etcd Version: 3."[45].*) echo --experimental-initial-corrupt-check --experimental-corrupt-check-time=1s;;
  *) echo --feature-gates=InitialCorruptCheck=true --corrupt-check-time=1s;;
esac)`.replaceAll("\n", "");

type Options = { readonly size: number; readonly flags?: readonly string[]; readonly network?: CutNetwork };

/** The page's command for a step. By default the flags are typed in place of the data directory, as version 0.4.0 needed it. */
export function commandOf(step: string, to: Kind = "Synod", more = "", member = "-- $FLAGS"): string {
  const command = new RegExp(`\`\`\`sh\n(synod migrate ${step}) --data-dir \\$DIR\n\`\`\``).exec(PAGE)?.[1];
  assert.ok(command !== undefined, `the page has a command for ${step}`);
  return `${command} ${to === "etcd" ? "--to etcd" : ""} ${more} ${member}`;
}

/** The page's command as it stands, with none of the service's flags. */
export function untyped(step: string, to: Kind = "Synod", more = ""): string {
  return commandOf(step, to, more, "--data-dir $DIR");
}

export function fingerprintIn(output: string): string {
  return /Its fingerprint is (\w+)\./.exec(output)?.[1] ?? assert.fail(output);
}

/** The host of one member. */
export class Machine extends Host {
  readonly endpoint: string;
  server: Running | undefined;

  constructor(folder: string, endpoint: string, flags: readonly string[], shell: readonly string[]) {
    const env = {
      PATH: [join(ROOT, "bin"), dirname(ETCD ?? ""), process.env["PATH"]].join(delimiter),
      HOME: folder,
      DIR: join(folder, "data"),
      FLAGS: flags.join(" "),
      ETCDCTL_ENDPOINTS: endpoint,
      ETCDCTL_COMMAND_TIMEOUT: "30s",
      ETCDCTL_DIAL_TIMEOUT: "30s",
    };
    super({ folder, env, address: new URL(`http://${endpoint}`).hostname, shell: (script) => [...shell, script] });
    this.endpoint = endpoint;
  }

  /** `launcher` is a command that runs the server. An etcd that a move has made checks its members for corruption. */
  startServer(kind: Kind, launcher = ""): void {
    const isMovedBack = existsSync(join(this.folder, "data/member/moved-to-etcd"));
    const command = kind === "etcd" ? `etcd $FLAGS ${isMovedBack ? CORRUPTION_CHECKS : ""}` : "synod server $FLAGS";
    this.server = this.start(`${launcher} ${command}`);
  }

  /** Without `expected`, `synod migrate` must exit with 1, and another program with anything but 0. */
  async refuses(commands: string, reason: RegExp, env?: Variables, expected?: number): Promise<void> {
    const { status, output } = await this.attempt(commands, env);
    assert.notEqual(status, 0, `${commands}\n${output}`);
    assert.match(output, reason);
    assert.equal(status, expected ?? (commands.includes("synod migrate") ? 1 : status), output);
  }
}

export class Site {
  readonly folder = mkdtempSync(join(tmpdir(), "synod-test-"));
  readonly machines: Machine[] = [];
  /** Makes the commands of `prepare` and `move`. */
  commandOf: (step: string, to: Kind) => string = commandOf;

  static async create({ size, flags = [], network }: Options): Promise<Site> {
    const site = new Site();
    const ports = await freePorts(2 * size);
    const addresses = ports.map((port, at) => `${network?.addressOf(at % size) ?? "127.0.0.1"}:${port}`);
    const advertised = addresses.slice(size);
    for (const [index, peerAddress] of advertised.entries()) {
      const clientAddress = addresses[index] ?? "";
      const own = etcdFlags({ index, dataDir: "data", clientAddress, peerAddress, advertised }, ["--bcrypt-cost=4", ...flags]);
      const shell = network?.commandOn(index, ["sh", "-ec"]) ?? ["sh", "-ec"];
      site.machines.push(new Machine(join(site.folder, `m${index}`), clientAddress, own, shell));
    }
    return site;
  }

  at(index: number): Machine {
    return this.machines[index] ?? assert.fail(`no machine ${index}`);
  }

  each(commands: string): Promise<string[]> {
    return Promise.all(this.machines.map((machine) => machine.run(commands)));
  }

  set(variables: Variables): void {
    for (const { env } of this.machines) {
      Object.assign(env, variables);
    }
  }

  async start(kind: Kind, launcher = ""): Promise<void> {
    for (const machine of this.machines) {
      machine.startServer(kind, launcher);
    }
    await until(kind, () => this.each("etcdctl get any"));
  }

  async stop(signal: NodeJS.Signals = "SIGKILL"): Promise<void> {
    await Promise.all(this.machines.map(({ server }) => server?.status(signal)));
  }

  /** The steps while the old store runs. */
  async prepare(to: Kind): Promise<void> {
    await this.each(this.commandOf("check", to));
    const said = await this.each(this.commandOf("copy", to));
    assert.equal(new Set(said.map(fingerprintIn)).size, 1, said.join(""));
  }

  /** All steps. Gives what the first member's last one prints. */
  async move(to: Kind, signal?: NodeJS.Signals): Promise<string> {
    await this.prepare(to);
    await this.stop(signal);
    await this.each(this.commandOf("switch", to));
    await this.start(to);
    return (await this.each(this.commandOf("verify", to)))[0] ?? "";
  }

  /** Moves to Synod and back while a program writes that nobody has stopped. */
  async thereAndBack(options: ConnectOptions = {}, between = async (): Promise<unknown> => undefined): Promise<void> {
    const endpoints = this.machines.map(({ endpoint }) => endpoint);
    const acknowledged = new Map<string, number>();
    let isWriting = true;
    let refused = 0;
    await using client = connect(endpoints, { ...options, timeoutMs: 2000 });
    const writing = (async () => {
      for (let n = 0; isWriting; n++) {
        await client.put(`w/${n}`, "x").then(
          (revision) => acknowledged.set(`w/${n}`, revision),
          () => refused++,
        );
        await pause(20);
      }
    })();
    const moreWrites = (count = acknowledged.size) => until("more writes", () => acknowledged.size > count + 3 || null);
    try {
      for (const to of ["Synod", "etcd"] as const) {
        await moreWrites();
        await this.at(0).run(`etcdctl put last before-${to}`);
        const refusedBefore = refused;
        assert.match(await this.move(to), /^Identical: /);
        assert.ok(refused > refusedBefore, "the writer has met the fence");
        assert.deepEqual(new Set(await this.each("etcdctl get last")), new Set([`last\nbefore-${to}\n`]));
        await between();
      }
      await moreWrites();
    } finally {
      isWriting = false;
      await writing;
    }
    for (const text of await this.each("etcdctl get --prefix w/ -w json")) {
      const found = new Map(JSON.parse(text).kvs.map((pair: { key: string; mod_revision: number }) => [atob(pair.key), pair.mod_revision]));
      assert.deepEqual(
        [...acknowledged].filter(([key, revision]) => found.get(key) !== revision),
        [],
        "lost writes",
      );
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
    await runProgram("sh", ["-c", "umount m*/data"], { cwd: this.folder });
    rmSync(this.folder, { recursive: true, force: true });
  }
}
