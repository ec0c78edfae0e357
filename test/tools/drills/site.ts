/** Three servers at the manual's addresses and an operator's machine, with data in them and a way to judge a copy. Only in a `networkTest`. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, dirname, join } from "node:path";
import { CutNetwork } from "../../support/cut-network.ts";
import { Host, type Variables } from "../../support/host.ts";
import { SYNOD } from "../../support/processes.ts";
import { until } from "../../support/wait.ts";
import { blockWith, localized } from "./pages.ts";

export const SECRET_FILE = ".synod_secret";
export const ROOT_LOGIN = "root:pw-of-root";
/** May read and write app/, and nothing else. */
export const ADA_LOGIN = "ada:pw-of-ada";
const LEASE_SECONDS = 3600;
const ALL_KEYS = { key: btoa("\0"), range_end: btoa("\0") };

/** A server, and a machine that reaches it. */
export type Server = { readonly from: Host; readonly endpoint: string };
/** Keys, leases and users, as etcd's JSON has them. */
export type Contents = { readonly kvs: ReadonlyArray<{ readonly key: string; readonly value: string }>; readonly rest: object };

/** Its folder also holds what a command calls /etc and /var. Its commands get none of the settings that other tests give to servers. */
function hostOn(network: CutNetwork, index: number): Host {
  const address = network.addressOf(index);
  const folder = join(tmpdir(), address);
  for (const path of ["etc/systemd/system", "var/lib", "var/tmp"]) {
    mkdirSync(join(folder, path), { recursive: true });
  }
  const PATH = [dirname(SYNOD), dirname(process.execPath), process.env["PATH"]].join(delimiter);
  const env = { PATH, HOME: folder, TMPDIR: join(folder, "var/tmp"), NO_COLOR: "1", AWS_EC2_METADATA_DISABLED: "true" };
  const opening = { SYNOD_OPEN_TO_ALL: "true" }; // the drills call from the operator's machine, also while users are off
  const shell = (script: string, variables: Variables): readonly string[] => {
    const pairs = Object.entries(variables).map((pair) => pair.join("="));
    return network.commandOn(index, ["env", "-i", ...pairs, "bash", "--norc", "-ec", localized(script, folder)]);
  };
  return new Host({ address, folder, env: { ...env, ...opening }, shell });
}

export class Site {
  readonly hasUsers: boolean;
  readonly hosts: readonly [Host, Host, Host];
  readonly operator: Host;

  constructor(hasUsers: boolean) {
    const network = new CutNetwork(4, "10.0.0");
    const hostAt = (index: number): Host => hostOn(network, index);
    this.hasUsers = hasUsers;
    this.hosts = [hostAt(0), hostAt(1), hostAt(2)];
    this.operator = hostAt(3);
  }

  /** The three servers, as the operator's machine reaches them. */
  servers(port = 8000): readonly [Server, Server, Server] {
    const at = ({ address }: Host): Server => ({ from: this.operator, endpoint: `${address}:${port}` });
    return [at(this.hosts[0]), at(this.hosts[1]), at(this.hosts[2])];
  }

  /** The command with which the manual starts the server of this machine. */
  serverCommand({ address }: Host): string {
    const [command = ""] = blockWith("deploy", "--my-addr 10.0.0.1:8000").split("\n");
    return command.replaceAll(/(?<=--my-\w+ )10\.0\.0\.1/g, address);
  }

  /** Starts the cluster, and gives it keys, leases and perhaps users. */
  async found(): Promise<void> {
    const [first, ...others] = this.hosts;
    first.start(this.serverCommand(first));
    await until("the secret", () => first.run(`test -s ${SECRET_FILE}`));
    for (const host of [...others, this.operator]) {
      copy(first, SECRET_FILE, host);
    }
    for (const host of others) {
      host.start(this.serverCommand(host));
    }
    await this.awaitReady(this.servers());
    this.operator.env["SYNOD_ENDPOINTS"] = this.servers()
      .map(({ endpoint }) => endpoint)
      .join();
    await this.operator.run("synod put app/colour green\nsynod put config/limits 10");
    await this.announce("first");
    if (this.hasUsers) {
      await this.operator.run(`synod role add app
        synod role grant-permission app readwrite app/ --prefix
        synod user add ${ADA_LOGIN}
        synod user grant-role ada app
        synod user add ${ROOT_LOGIN}
        synod auth enable`);
    }
  }

  /** Puts a key with a new lease. */
  async announce(name: string): Promise<void> {
    const [server] = this.servers();
    const token = await this.tokenOf(server, ROOT_LOGIN).catch(() => "");
    const { ID } = await ask(server, "lease/grant", { TTL: LEASE_SECONDS }, token);
    await ask(server, "kv/put", { key: btoa(`services/${name}`), value: btoa("up"), lease: ID }, token);
  }

  async awaitReady(servers: readonly Server[]): Promise<void> {
    for (const { from, endpoint } of servers) {
      await until(`${endpoint} to be ready`, () => from.run(`curl -sS --fail-with-body --max-time 10 http://${endpoint}/readyz`));
    }
  }

  async contents(server = this.servers()[0]): Promise<Contents> {
    const token = this.hasUsers ? await this.tokenOf(server, ROOT_LOGIN) : "";
    const read = async (path: string, request: object = {}) => {
      const { header: _, ...answer } = await ask(server, path, request, token);
      return answer;
    };
    const [{ kvs }, { leases = [] }] = [await read("kv/range", ALL_KEYS), await read("lease/leases")];
    const [{ users = [] }, { roles = [] }] = [await read("auth/user/list"), await read("auth/role/list")];
    const rest: Record<string, unknown> = { enabled: (await read("auth/status")).enabled };
    for (const { ID } of leases) {
      rest[`lease ${ID}`] = (await read("lease/timetolive", { ID })).grantedTTL;
    }
    for (const name of users) {
      rest[`user ${name}`] = await read("auth/user/get", { name });
    }
    for (const role of roles) {
      rest[`role ${role}`] = await read("auth/role/get", { role });
    }
    assert.deepEqual([kvs.length > 1, leases.length > 0, users.length], [true, true, this.hasUsers ? 2 : 0]);
    return { kvs, rest };
  }

  /** Every server has exactly `wanted`, and lets in those who were let in before. */
  async judge(servers: readonly Server[], wanted: Contents): Promise<void> {
    await this.awaitReady(servers);
    for (const server of servers) {
      assert.deepEqual(await this.contents(server), wanted);
      if (this.hasUsers) {
        const token = await this.tokenOf(server, ADA_LOGIN);
        await ask(server, "kv/range", { key: btoa("app/colour") }, token);
        await assert.rejects(ask(server, "kv/range", ALL_KEYS, token), /permission denied/);
        await assert.rejects(ask(server, "kv/range", ALL_KEYS, ""), /user name is empty/);
      }
    }
  }

  async stopServers(signal: "SIGTERM" | "SIGKILL"): Promise<void> {
    await Promise.all(this.hosts.map((host) => host.stop(signal)));
  }

  /** Runs a drill, and shows the machines' logs if it fails. */
  async drill(body: () => Promise<void>): Promise<void> {
    const all = [...this.hosts, this.operator];
    try {
      await body();
    } catch (error) {
      console.error(all.map(({ address, logs }) => `--- ${address}\n${logs.split("\n").slice(-30).join("\n")}`).join("\n"));
      throw error;
    } finally {
      await Promise.all(all.map((host) => host.stop("SIGKILL")));
    }
  }

  private async tokenOf(server: Server, login: string): Promise<string> {
    const [name, password] = login.split(":");
    return (await ask(server, "auth/authenticate", { name, password }, "")).token;
  }
}

/** From one machine to another. Node's own copy refuses the socket that a killed server leaves. */
export function copy(from: Host, name: string, to: Host, newName = name): void {
  execFileSync("cp", ["-aT", from.path(name), to.path(newName)]);
}

/** Asks with curl, so that no command under test judges its own work. */
async function ask({ from, endpoint }: Server, path: string, request: object, token: string) {
  const command = `curl -sS --fail-with-body -H "Authorization: $TOKEN" -d "$BODY" http://${endpoint}/v3/${path}`;
  return JSON.parse(await from.run(command, { TOKEN: token, BODY: JSON.stringify(request) }));
}
