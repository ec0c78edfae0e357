// Only in a full run.
/** Does what our messages say about members, the quorum, restores and access. Afterwards the trouble is gone, and no stranger gets in. */
import { deepEqual, doesNotMatch, equal, match } from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { askHttp } from "../../support/http-ask.ts";
import type { Running } from "../../support/running.ts";
import { Desk } from "./desk.ts";

const [CERT, KEY] = ["c/server-127.0.0.1.crt", "c/server-127.0.0.1.key"];
const FILES: Readonly<Record<string, string>> = {
  CERT,
  KEY,
  CLIENT_CA: "c/client-ca.crt",
  PEER_CERT: CERT,
  PEER_KEY: KEY,
  PEER_CA: "c/ca.crt",
};
const FOR_CLIENTS = "--cert CERT --key KEY --client-ca CLIENT_CA --client-names root,ann";
const SETTINGS = {
  "plain text": "",
  "mutual TLS": FOR_CLIENTS,
  "peer certificates": `${FOR_CLIENTS} --peer-cert PEER_CERT --peer-key PEER_KEY --peer-ca PEER_CA`,
};
const filled = (command = ""): string => command.replace(/(?<= )[A-Z_]+(?= |$)/g, (word) => FILES[word] ?? word);

/** Servers that are started by the commands which Synod prints. */
class Site {
  readonly desk: Desk;
  readonly tls: string;
  readonly commands = new Map<number, string>();
  readonly servers = new Map<number, Running>();

  constructor(desk: Desk, tls: string) {
    this.desk = desk;
    this.tls = filled(tls);
  }

  async found(): Promise<this> {
    const { desk } = this;
    await desk.run("synod certs --dir c --server 127.0.0.1 --user root --user ann --user bob");
    const own = { ETCDCTL_CACERT: "c/ca.crt", ETCDCTL_CERT: "c/user-root.crt", ETCDCTL_KEY: "c/user-root.key" };
    Object.assign(desk.env, { SYNOD_SECRET: "", SYNOD_STABLE_MS: "200" }, this.tls && own);
    this.start(1, `synod server --my-addr $C1 --my-paxos $P1 --replica $P1 --secret-file secret ${this.tls}`);
    await desk.shows("synod put k v", /^OK/);
    return this;
  }

  start(number: number, command = String(this.commands.get(number))): Running {
    const running = this.desk.start(command);
    this.commands.set(number, command);
    this.servers.set(number, running);
    return running;
  }

  async add(number: number, words = "add"): Promise<void> {
    const adding = this.desk.start(`synod member ${words} $P${number} --secret-file secret`);
    this.start(number, filled((await adding.prints(/^ {2}(synod server .*)\n/m))[1]));
    equal(await adding.status(), 0, adding.output);
  }

  /** Each of these servers has the key, and under TLS refuses plain text, a caller without a certificate, and one of another name. */
  async isWell(...numbers: readonly number[]): Promise<void> {
    const text = (name: string) => readFileSync(join(this.desk.cwd, "c", name), "utf8");
    const ca = text("ca.crt");
    for (const address of numbers.map((number) => this.desk.at(`C${number}`))) {
      await this.desk.shows(`synod get k --endpoints ${address}`, /^k\nv\n/m);
      const strangers = this.tls ? [{}, { ca }, { ca, own: { cert: text("user-bob.crt"), key: text("user-bob.key") } }] : [];
      const answers = await Promise.all(strangers.map((how) => askHttp(address, "/v3/kv/range", '{"key":"aw=="}', how).catch(() => null)));
      deepEqual(
        answers.filter((answer) => answer?.status === 200),
        [],
      );
    }
  }

  /** Starts the servers that the remedy of `status` names. */
  async startAsTold(): Promise<void> {
    const [remedy] = await this.desk.shows("synod status --secret-file secret", /Start server .*/);
    doesNotMatch(remedy, /One is enough/);
    for (const number of [...this.commands.keys()].filter((one) =>
      [`C${one}`, `P${one}`].some((name) => remedy.includes(this.desk.at(name))),
    )) {
      this.start(number);
    }
  }
}

test("the command of member add keeps a cluster closed, and status warns of a member without TLS", async () => {
  await using desk = await Desk.create();
  const site = await new Site(desk, FOR_CLIENTS).found();
  await site.add(2);
  await site.isWell(2);
  doesNotMatch(await desk.run("synod status"), /asks less|without TLS/);
  const open = "synod server --join $P1 --my-addr $C3 --my-paxos $P3 --secret-file secret";
  const lax = site.start(3, `${open} --plain-text true`); // without that flag it would not join
  const warning = new RegExp(`at ${desk.at("C3")}, without TLS, client_ca, client_names`);
  await desk.shows("synod status", warning);
  await desk.shows("unset ETCDCTL_{CACERT,CERT,KEY}; synod status --secret-file secret", warning);
  await desk.shows("synod handover $P3 --secret-file secret", /coordinates/);
  match(await desk.run("synod member add --secret-file secret"), /--client-ca CLIENT_CA/);
  await lax.status("SIGTERM");
  site.start(3, `${open} ${site.tls}`);
  await site.isWell(3);
  doesNotMatch(await desk.run("synod status || true"), /without TLS/);
  match(await desk.run("synod console --secret-file secret"), /^https:.*With a client certificate/s);
});

test("the command of member add keeps audit_writes and quota_bytes, and status warns of a member without them", async () => {
  await using desk = await Desk.create();
  const first = "--audit-log audit.log --audit-writes true --quota-bytes 64MiB";
  desk.start(`synod server --my-addr $C1 --my-paxos $P1 --replica $P1 --stable-ms 200 ${first}`);
  await desk.shows("synod put k v", /^OK/);
  const adding = desk.start("synod member add $P2");
  const [, command = ""] = await adding.prints(/^ {2}(synod server .*)\n/m);
  const added = desk.start(command.replace("AUDIT_LOG", "added.log"));
  equal(await adding.status(), 0, adding.output);
  await desk.shows("synod handover $P2", /coordinates/);
  await desk.run("synod put audited v --endpoints $C2");
  await desk.shows("cat added.log", /"audited"/);
  deepEqual((await desk.run("synod status -w json")).match(/(?<="quotaBytes": "?)\d+/g), ["67108864", "67108864"]);
  doesNotMatch(await desk.run("synod status"), /different settings/);

  await added.status("SIGTERM");
  desk.start(command.replace(" --audit-writes true --quota-bytes 64MiB", ""));
  const at = `at ${desk.at("C1")}; not set at ${desk.at("C2")}`;
  await desk.shows("synod status", new RegExp(`audit_writes is true ${at}.*quota_bytes is 64MiB ${at}`, "s"));
});

test("the command of member add names the program as it was typed, and leaves a value with that word alone", async () => {
  await using desk = await Desk.create();
  desk.start("synod server --my-addr $C1 --my-paxos $P1 --replica $P1 --secret-file 'my synod secret'");
  await desk.shows("synod put k v", /^OK/);
  await desk.run('ln -s "$(command -v synod)" synod');
  for (const words of ["", "$P2 --wait 1s"]) {
    const printed = await desk.run(`./synod member add ${words} --secret-file 'my synod secret' 2>&1 || true`);
    match(printed, /^ *\.\/synod server .* --secret-file '.*\/my synod secret'$/m);
  }
});

test("status lists a stopped server once after member update, at its new address", async () => {
  await using desk = await Desk.create();
  const command = (n: number) => `synod server --my-addr $C${n} --my-paxos $P${n} --replica $P1,$P2,$P3 --quorum majority`;
  const [, , third] = [1, 2, 3].map((n) => desk.start(command(n)));
  await desk.shows("synod status", /^healthy: 3 of 3/m);
  await third?.status("SIGTERM");
  await desk.shows("synod member update $P3 $P4", /is listed at/);
  const status = await desk.fails("synod status");
  match(status, new RegExp(`${desk.at("C3")} +${desk.at("P4")} +no answer`));
  doesNotMatch(status, new RegExp(`${desk.at("P3")}|take it out of the endpoints`));
});

for (const [kind, tls] of Object.entries(SETTINGS)) {
  test(`with ${kind}: the advice on members and on the quorum`, async () => {
    await using desk = await Desk.create();
    desk.env["SYNOD_MIN_VOTERS"] = "1";
    const site = await new Site(desk, tls).found();
    await site.add(2);
    await site.add(3);
    await site.servers.get(3)?.status("SIGKILL");
    await site.startAsTold();
    await desk.shows("synod status", /^healthy.*Voters: 1, 2, 3/ms);

    await site.servers.get(1)?.status("SIGKILL");
    await desk.shows("synod status --endpoints $C3", /^ +Voters: 2, 3\./m);
    await site.servers.get(2)?.status("SIGTERM");
    await desk.shows("synod status --endpoints $C3", /^ +Voters: 3\./m);
    await site.servers.get(3)?.status("SIGTERM");
    site.start(1);
    await site.startAsTold();
    await desk.shows("synod status", /^healthy.*Voters: 1, 2, 3/ms);

    await site.add(4, "replace 3");
    await site.servers.get(3)?.prints(/start it with an empty data directory and --join/);
    await site.servers.get(3)?.status();
    const [status] = await desk.shows("synod status --endpoints $C1,$C3", /.*\bhealthy.*take it out of the endpoints.*/s);
    doesNotMatch(status, /Start|Bring back/);
    site.start(3, `${site.commands.get(3)} --data-dir empty`);
    await site.isWell(1, 2, 3, 4);
  });

  test(`with ${kind}: the advice on restores and recoveries`, async () => {
    await using desk = await Desk.create();
    const site = await new Site(desk, tls).found();
    const revision = async () => JSON.parse(await desk.run("synod get k -w json")).header.revision;
    await desk.run("synod backup saved --secret-file secret");
    await desk.stopAll();
    const told = await desk.run(`synod restore saved --to "Ann's \\$data" --address $P1 --bump-revision 1000`);
    match(told, /Add the old cluster's settings for TLS.*fencing tokens repeat/s);
    site.start(1, `${/synod server .*/.exec(told)} --my-addr $C1 ${site.tls}`);
    await site.isWell(1);
    site.start(2, `synod server --my-addr $C2 --my-paxos $P2 --data-dir two ${/--join \S+/.exec(told)} ${site.tls}`);
    await desk.shows("synod status", /^ +Voters: 1, 2/m);
    await site.isWell(2);
    equal(await revision(), 1002);

    await desk.stopAll();
    const hint = /try: (.*)/.exec(await desk.fails("etcdutl snapshot restore two/member/snap/db --skip-hash-check --data-dir new"))?.[1];
    const recover = `${hint?.replace("NEW_DIR", "new").replace("PEER_URL", "http://$P1")} --yes --bump-revision 1000`;
    match(await desk.run(recover), /fencing tokens repeat.*Keep all its other settings/s);
    site.start(1, `${site.commands.get(1)} --data-dir new`);
    await desk.run("mv two aside");
    site.start(2);
    await site.isWell(1, 2);
    equal(await revision(), 2002);

    await desk.stopAll();
    await site.start(1, `${site.commands.get(1)} --force-new-cluster --bump-revision 1000`).prints(/fencing tokens repeat/);
    await site.isWell(1);
    equal(await revision(), 3002);
  });

  test(`with ${kind}: the advice on users, rights and a fence`, async () => {
    await using desk = await Desk.create();
    const site = await new Site(desk, tls).found();
    const hintOf = async (line: string) => String(/try: (.*)/.exec(await desk.fails(line))?.[1]);
    await desk.run(String(/synod fence --lift.*/.exec(await desk.run("synod fence"))));
    await desk.run(`echo secret | ${await hintOf("synod auth enable")} --interactive=false; synod auth enable`);
    desk.env["ETCDCTL_USER"] = "root:secret";
    await desk.run("synod user add ann:hers; synod role add app; synod user grant-role ann app");
    const asAnn = (words: string) => `ETCDCTL_USER=ann:hers synod ${words}`;
    await desk.run(`${(await hintOf(asAnn("put 'her key' 1"))).replace("ROLE", "app")}; ${asAnn("put 'her key' 1")}`);
    match(await desk.fails(asAnn("get k")), /permission denied/);
    await site.add(2);
    await site.isWell(1, 2);
    match(await desk.fails(asAnn("get k --endpoints $C2")), /permission denied/);
  });
}

test("founders that leave a missing server out can add it with --join, and blame no list for that", async () => {
  await using desk = await Desk.create();
  const start = (number: number, more: string) => desk.start(`synod server --my-addr $C${number} --my-paxos $P${number} ${more}`);
  const first = start(1, "--replica $P1,$P2,$P3");
  await desk.shows("synod status", /a list that leaves them out, and add them later with --join/);
  await first.status("SIGTERM");
  const founder = start(1, "--replica $P1,$P2");
  start(3, "--join $P1");
  await desk.shows("synod status --endpoints $C3", /only once their cluster has bootstrapped/);
  start(2, "--replica $P1,$P2");
  await desk.shows("synod status", /^ +Voters: 1, 2, 3/m);
  doesNotMatch(founder.output, /check both lists/);
});

test("up names what it has kept, and its prompt advises in its own words", async () => {
  await using desk = await Desk.create();
  const up = `synod up 3 --paxos-port \${P1#*:}`;
  doesNotMatch(await desk.run(`echo EXIT | ${up} --port \${C1#*:} --quorum majority`), /Kept from/);
  const prompt = desk.start(up);
  const type = (...lines: readonly string[]) => prompt.child.stdin.write(`${lines.join("\n")}\n`);
  try {
    type("START all", "KILL 1 2", "KILL 2", "KILL 3", "PUT a 1");
    await prompt.prints(/--quorum majority\. For the defaults, add --port 8000 --quorum shrinking/);
    type(...String((await prompt.prints(/try: (START .*)\n/))[1]).split(", "), "PUT a 2");
    await prompt.prints(/^OK$/m);
    doesNotMatch(prompt.output, /quotes/);
  } finally {
    await prompt.status("SIGTERM");
  }
});

test("the link of console has a name that --host-whitelist lists", async () => {
  await using desk = await Desk.create();
  desk.start("etcd --listen-client-urls http://$C1 --listen-peer-urls http://$P1 --host-whitelist db.example");
  const [, host = ""] = await desk.shows("synod console", /^http:\/\/(db\.example:\d+)\//);
  equal((await askHttp(desk.at("C1"), "/", "", { method: "GET", headers: { host } })).status, 200);
});
