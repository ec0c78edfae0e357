// Only in a full run.
/**
 * etcd's runbooks for members, with real processes. One script runs on etcd and on Synod, and must print the same.
 * New servers are started with the variables that `member add` printed.
 */
import { deepEqual, equal, match, ok } from "node:assert/strict";
import type { ChildProcess } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout } from "node:timers/promises";
import { LACKS_ETCD } from "../../support/etcd.ts";
import { ending, freePorts, ROOT, runProgram, SYNODCTL, startProgram, synod } from "../../support/processes.ts";
import { LACKS_ETCDCTL } from "./etcdctl.ts";
import { asSynodctlPrints } from "./etcdctl-changes.ts";

const NAMES = ["a", "b", "c", "d"];
const SYNOD_SERVER = [join(ROOT, "bin", "synod"), "server"];
const PATIENCE_MS = 90_000;
/** Each attempt starts a process. */
const RETRY_MS = 500;
const FAILED = /\[(1|128)]$/;
/** Long, so that a busy machine causes no election: etcd would lose the change that is under way. */
const TIMING = { ETCD_ELECTION_TIMEOUT: "4000", SYNOD_REQUEST_TIMEOUT_MS: "30s" };

/** Servers of one system, and a command line for them. In commands and output, PEER_a, CLIENT_a and ID_a stand for server a's. */
class Runbook {
  /** Each command with what it printed. */
  readonly shown: string[] = [];
  private readonly folder = mkdtempSync(join(tmpdir(), "synod-test-"));
  private readonly values = new Map<string, string>();
  private readonly running = new Map<string, ChildProcess>();
  private readonly server: readonly string[];
  private readonly ctl: string;

  constructor(server: readonly string[], ctl: string, ports: readonly number[]) {
    this.server = server;
    this.ctl = ctl;
    for (const [i, word] of NAMES.flatMap((name) => [`PEER_${name}`, `CLIENT_${name}`]).entries()) {
      this.values.set(word, `http://127.0.0.1:${ports[i]}`);
    }
  }

  /** Replaces the placeholders in `text` by their values. */
  fill(text: string): string {
    return text.replace(/\b(PEER|CLIENT|ID)_[a-d]\b/g, (word) => this.values.get(word) ?? word);
  }

  /** Starts a server on an empty directory, with the variables in `printed`. */
  start(name: string, printed: string): void {
    const variables = [...this.fill(printed).matchAll(/^(ETCD_\w+)="(.*)"$/gm)].map(([, key, value]) => [key, value]);
    const urls = `--listen-peer-urls=PEER_${name} --listen-client-urls=CLIENT_${name} --advertise-client-urls=CLIENT_${name}`;
    const [program = "", ...args] = [...this.server, ...this.fill(urls).split(" "), `--data-dir=${mkdtempSync(join(this.folder, name))}`];
    const child = startProgram(program, args, { ...TIMING, ...Object.fromEntries(variables) });
    child.stdout.resume();
    child.stderr.resume();
    this.running.set(name, child);
  }

  async kill(name: string): Promise<void> {
    const child = this.running.get(name);
    ok(child !== undefined);
    child.kill("SIGKILL");
    await ending(child);
  }

  /** Runs a command at the servers `at` until it prints `wanted`. etcd refuses changes for 5 s after a server has joined. */
  async retry(words: string, wanted: RegExp, at = "a"): Promise<string> {
    const endpoints = [...at].map((name) => `CLIENT_${name}`);
    const args = this.fill(`--endpoints=${endpoints} --command-timeout=30s ${words}`).split(" ");
    const giveUpAt = performance.now() + PATIENCE_MS;
    for (;;) {
      const { stdout, stderr, status } = await runProgram(this.ctl, args);
      const printed = this.comparable(`${stdout}${/^Error: .*(etcdserver: [\w -]*\w)/m.exec(stderr)?.[1] ?? ""}[${status}]`);
      if (wanted.test(printed)) {
        return printed;
      }
      ok(performance.now() < giveUpAt, `${this.server} with ${this.ctl} ${words} does not print ${wanted}:\n${printed}\n${stderr}`);
      await setTimeout(RETRY_MS);
    }
  }

  /** The same, and records the output. */
  async run(words: string, wanted = /\[0]$/, at = "a"): Promise<string> {
    const printed = await this.retry(words, wanted, at);
    this.shown.push(`$ ${words}\n${printed}`);
    return printed;
  }

  /** Learns the founder's id from the list, and any other only from `member add`: a member that changed its id would show. */
  private comparable(output: string): string {
    const [, id, name] = /^Member +(\w+) added.*ETCD_NAME="(.)"/s.exec(output) ?? /^(\w+), started, (a),/.exec(output) ?? [];
    if (id !== undefined) {
      this.values.set(`ID_${name}`, id);
    }
    return [...this.values]
      .reduce((text, [word, value]) => text.replaceAll(value, word), output)
      .replace(/Member +(.*) cluster +\w+/, "Member $1 cluster CLUSTER")
      .replace(/from ID_. to/, "from LEADER to")
      .replace(/":\d+/g, '":N')
      .replace(/(?<=ETCD_INITIAL_CLUSTER=").*(?=")/, (members) => members.split(",").sort().join())
      .replace(/(^ID_.*\n)+/m, (rows) => rows.split(/^/m).sort().join(""));
  }

  async close(): Promise<void> {
    await Promise.all([...this.running.keys()].map((name) => this.kill(name)));
    rmSync(this.folder, { recursive: true, force: true });
  }
}

async function found(book: Runbook): Promise<void> {
  book.start("a", 'ETCD_NAME="a"\nETCD_INITIAL_CLUSTER="a=PEER_a"\nETCD_INITIAL_ADVERTISE_PEER_URLS="PEER_a"');
  await book.run("put city Paris");
  await book.run("member list", /CLIENT_a/);
  await book.run("member update ID_a --peer-urls=PEER_a");
  await book.run("member update ID_a --peer-urls=PEER_a -w json");
  await book.run("move-leader ID_a -w json");
  for (const words of ["remove ID_a", "promote ID_a", "add x --learner --peer-urls=PEER_a", "remove 1", "promote 1", "remove z", "add x"]) {
    await book.run(`member ${words}`, FAILED);
  }
}

async function addLearner(book: Runbook): Promise<void> {
  const variables = await book.run("member add b --learner --peer-urls=PEER_b");
  await book.run("member list");
  for (const words of ["member promote ID_b", "move-leader ID_b", "member update ID_a --peer-urls=PEER_b"]) {
    await book.run(words, FAILED);
  }
  book.start("b", variables);
  await book.run("member list", /CLIENT_b/);
  await book.run("member promote ID_b");
}

async function addVoter(book: Runbook): Promise<void> {
  const variables = await book.run("member add c --peer-urls=PEER_c");
  await book.run("member list", /ID_c, unstarted/, "b");
  book.start("c", variables);
  await book.run("get city", /Paris/, "c");
  await book.retry("endpoint status", /^CLIENT_c, ID_c, .*(true|false), false, \d/, "c"); // it votes
  await book.run("member list", /CLIENT_c/);
}

async function replaceDead(book: Runbook): Promise<void> {
  await book.run("move-leader ID_b", /\[0]$/, "abc");
  await book.kill("c");
  await book.run("member list");
  await book.run("member remove ID_c");
  await book.run("member remove ID_c", FAILED);
  await addVoter(book);
}

async function removeUnstarted(book: Runbook): Promise<void> {
  await book.run("member add d --learner --peer-urls=PEER_d");
  await book.run("member remove ID_d");
  await book.run("member list");
}

/** A member that was added by JSON is known to `synod member`, which also takes names. */
async function useOtherTools(book: Runbook): Promise<void> {
  const post = async (path: string, body: string) =>
    (await fetch(book.fill(`CLIENT_a/v3/${path}`), { method: "POST", body: book.fill(body) })).text();
  const own = async (words: string) => (await synod(book.fill(`${words} --endpoints=CLIENT_a`).split(" "))).stdout;
  const { header } = JSON.parse(await post("kv/put", '{"key":"YQ=="}'));
  equal(BigInt(header.member_id).toString(16), book.fill("ID_a"), "the header that is encoded by hand has the same id");
  const { member } = JSON.parse(await post("cluster/member/add", '{"peerURLs":["PEER_d"]}'));
  deepEqual(member, { ID: member.ID, peerURLs: [book.fill("PEER_d")] });
  match(await own("member list -w simple"), /^6, .*, unstarted, no, -, its server has not joined yet/m);
  match(await own("member promote c"), /^4 .* votes/);
  match(await post("maintenance/transfer-leadership", `{"targetID":"${member.ID}"}`), /etcdserver: (not|bad) leader/);
  equal(JSON.parse(await post("cluster/member/remove", `{"ID":"${member.ID}"}`)).members.length, 3);
}

test("etcd's runbooks work on Synod, by etcdctl and by synodctl", { skip: LACKS_ETCD || LACKS_ETCDCTL }, async (t) => {
  const play = async (server: readonly string[], ctl: string): Promise<Runbook> => {
    const book = new Runbook(server, ctl, await freePorts(2 * NAMES.length));
    t.after(() => book.close());
    for (const chapter of [found, addLearner, addVoter, replaceDead, removeUnstarted]) {
      await chapter(book);
    }
    return book;
  };
  const plays = [play(["etcd"], "etcdctl"), play(SYNOD_SERVER, "etcdctl"), play(SYNOD_SERVER, SYNODCTL)] as const;
  await Promise.allSettled(plays); // none may start a server after the test has ended
  const [theirs, mixed, ours] = await Promise.all(plays);
  deepEqual(mixed.shown, theirs.shown);
  // synodctl prints Synod's own reason where there is one.
  const withoutErrorText = (shown: string): string => shown.replace(/etcdserver: .*(?=\[)/, "");
  deepEqual(ours.shown.map(withoutErrorText), theirs.shown.map(asSynodctlPrints).map(withoutErrorText));
  await useOtherTools(ours);
});
