// Only in a full run.
/** etcdctl's watchers behind a real `etcd grpc-proxy`, while tokens and rights end. The first script runs on both stores. */
import { deepEqual, doesNotMatch, equal, match } from "node:assert/strict";
import { dirname, join } from "node:path";
import { describe, type TestContext, test } from "node:test";
import { etcdWithAllChecks } from "../../support/etcd.ts";
import { askHttp } from "../../support/http-ask.ts";
import { freePorts, ROOT, runProgram, startLogged, startProgram } from "../../support/processes.ts";
import { KINDS, type Kind, ROOT_PASSWORD, type Servers, withServers } from "../../support/stores.ts";
import { pause, until } from "../../support/wait.ts";

const ETCD = etcdWithAllChecks()?.program ?? "";
const ETCDCTL = join(dirname(ETCD), "etcdctl");
const skip = ETCD === "" && "needs etcd and etcdctl 3.5.30 or newer, in SYNOD_ETCD";
const PATIENT = ["--dial-timeout=60s", "--command-timeout=60s", "--keepalive-timeout=60s"];
const TTL_SECONDS = 3;
const TOKENS = {
  JWTs: `--auth-token=jwt,sign-method=HS256,priv-key=${join(ROOT, "src/grpc/testdata/server-key.pem")},ttl=${TTL_SECONDS}s`,
  "simple tokens": `--auth-token-ttl=${TTL_SECONDS}`,
};

const USERS_OFF = "--auth-token=simple";

/** One server with the users ada and bob, and a proxy before it. */
class Site {
  readonly servers: Servers;
  private readonly t: TestContext;
  private readonly proxy: string;

  constructor(t: TestContext, servers: Servers, proxy: string) {
    this.t = t;
    this.servers = servers;
    this.proxy = proxy;
  }

  async asRoot(words: string, input = ""): Promise<string> {
    const flags = [`--endpoints=${this.servers.endpoint(0)}`, `--user=root:${ROOT_PASSWORD}`, ...PATIENT];
    const { status, stdout, stderr } = await runProgram(ETCDCTL, [...flags, ...words.split(" ")], { input });
    equal(status, 0, stderr);
    return stdout;
  }

  /** Resolves when the watcher has had an event. */
  async watch(user: string, key: string) {
    const { header } = JSON.parse(await this.asRoot(`put ${key} first -w json`));
    const flags = [`--endpoints=${this.proxy}`, `--user=${user}:${user}`, `--rev=${header.revision}`, ...PATIENT];
    const child = startProgram(ETCDCTL, ["watch", key, ...flags]);
    this.t.after(() => child.kill("SIGKILL"));
    let shown = "";
    for (const output of [child.stdout, child.stderr]) {
      output.on("data", (text) => {
        shown += text;
      });
    }
    const prints = (text: string) => until(`${text} from the watcher of ${key}`, () => match(shown, new RegExp(text)));
    const gets = (value: string) => this.asRoot(`put ${key} ${value}`).then(() => prints(value));
    await prints("first");
    return { prints, gets, shown: () => shown };
  }

  /** Waits until a token that is newer than all others has ended. A look is a use of it, so each look takes a new one. */
  async outliveTokens(): Promise<void> {
    await until("a token to end", async () => {
      await this.servers.logIn("ada", "ada");
      await pause((TTL_SECONDS + 2) * 1000);
      const headers = { authorization: this.servers.token };
      const { text } = await askHttp(this.servers.endpoint(0), "/v3/kv/range", JSON.stringify({ key: btoa("app/") }), { headers });
      match(text, /invalid auth token/);
    });
  }
}

function behindProxy(t: TestContext, kind: Kind, tokens: string, body: (site: Site) => Promise<void>): Promise<void> {
  const options = { byEtcdFlags: true, etcdFlags: [tokens, "--bcrypt-cost=4"], ...(kind === "etcd" && { program: [ETCD] }) };
  return withServers(kind, options, async (servers) => {
    await servers.addUser("ada", "ada", "app/");
    await servers.addUser("bob", "bob", "app/");
    await (tokens !== USERS_OFF && servers.enableUsers());
    const [address, { folder }] = [`127.0.0.1:${(await freePorts(1))[0]}`, servers.cluster];
    const flags = [`--endpoints=${servers.endpoint(0)}`, `--listen-addr=${address}`, `--advertise-client-url=${address}`];
    const proxy = startLogged([ETCD, "grpc-proxy", "start", ...flags], join(folder, "proxy.log"), { cwd: folder });
    await body(new Site(t, servers, address)).finally(() => proxy.kill("SIGKILL"));
  });
}

test("watchers from before `auth enable` are told, and can start again", { skip }, (t) =>
  behindProxy(t, "Synod", USERS_OFF, async (site) => {
    const ada = await site.watch("ada", "app/1");
    await site.servers.enableUsers();
    await ada.prints("watch is canceled");
    await (await site.watch("ada", "app/1")).gets("second");
  }),
);

/** What ends the token of the proxy's stream for good. */
const ENDS: Readonly<Record<string, (site: Site) => Promise<unknown>>> = {
  "a new password": (site) => site.asRoot("user passwd ada --interactive=false", "another\n"),
  "a deleted user": (site) => site.asRoot("user delete ada"),
};

for (const [name, tokens] of Object.entries(TOKENS)) {
  describe(`after the time of ${name} is over`, { concurrency: true, skip }, () => {
    for (const kind of KINDS) {
      test(`watchers go on, on ${kind}`, (t) =>
        behindProxy(t, kind, tokens, async (site) => {
          const running = [await site.watch("ada", "app/1"), await site.watch("bob", "app/2")];
          await site.outliveTokens();
          // etcd refuses the new watcher, and the proxy hides that.
          const late = kind === "Synod" ? [await site.watch("bob", "app/3")] : [];
          await Promise.all([...running, ...late].map(({ gets }) => gets("second")));
        }));
    }

    for (const [event, happen] of Object.entries(ENDS)) {
      test(`${event} ends the watchers; they are told, and can start again`, (t) =>
        behindProxy(t, "Synod", tokens, async (site) => {
          const [ada, bob] = [await site.watch("ada", "app/1"), await site.watch("bob", "app/2")];
          await site.outliveTokens();
          await happen(site);
          await site.asRoot("put app/1 hidden");
          await Promise.all([ada.prints("watch is canceled"), bob.prints("watch is canceled")]);
          doesNotMatch(ada.shown(), /hidden/);
          await (await site.watch("bob", "app/2")).gets("second");
        }));
    }

    test("a lost right ends its watcher, and a restart leaves no other silent", (t) =>
      behindProxy(t, "Synod", tokens, async (site) => {
        await site.asRoot("role grant-permission ada read own");
        const [ada, bob] = [await site.watch("ada", "own"), await site.watch("bob", "app/2")];
        await site.outliveTokens();
        await site.asRoot("role revoke-permission ada own");
        await site.asRoot("put own hidden");
        await bob.gets("second");
        await site.servers.kill(0);
        site.servers.restart(0);
        await site.asRoot("put app/2 third");
        // A simple token holds if the proxy is back within its time.
        await bob.prints(name === "JWTs" ? "watch is canceled" : "third|watch is canceled");
        equal(name === "JWTs" && bob.shown().includes("third"), false, "an expired token opens no stream");
        await (await site.watch("bob", "app/3")).gets("fourth");
        deepEqual(ada.shown().match(/first|hidden/g), ["first"]);
      }));
  });
}
