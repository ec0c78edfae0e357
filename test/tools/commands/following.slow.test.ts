// Only in a full run.
/** Commands that are open while servers die. They name no address, so the test needs port 8000, on a network of its own. */
import { doesNotMatch, equal, match } from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { play } from "../../client/etcd/runbooks/play.ts";
import type { Host } from "../../support/host.ts";
import { networkTest } from "../../support/own-network.ts";
import { ending, spawnProgram } from "../../support/processes.ts";
import { Running } from "../../support/running.ts";
import { useDefaultTimeouts } from "../../support/timeouts.ts";
import { pause, until } from "../../support/wait.ts";

useDefaultTimeouts();

const LIMIT_MS = 300_000;
const TTL_SECONDS = 8;
const NO_SERVER = /^No server is available; waiting for one: no connection to 127\.0\.0\.1:800/m;
const OTHER_CLUSTER = /127\.0\.0\.1:8000 \(it belongs to another cluster\).*\ntry: a new start/;

/** A server at the port 8000 + `number`, in the cluster of the Paxos ports `replicas`. Returns a function that kills it. */
function serve(host: Host, number: number, paxosPort: number, replicas: readonly number[]): () => Promise<unknown> {
  const list = replicas.map((port) => `replica:'127.0.0.1:${port}'`).join(" ");
  const { child } = host.start(`synod server "my_addr:'127.0.0.1:${8000 + number}' my_paxos:'127.0.0.1:${paxosPort}' ${list}"`);
  return () => {
    child.kill("SIGKILL");
    return ending(child);
  };
}

const member = (host: Host, number: number) => serve(host, number, 9000 + number, [9000, 9001, 9002]);

async function startCluster(host: Host) {
  execFileSync("ip", ["link", "set", "lo", "up"]);
  delete host.env["ETCDCTL_ENDPOINTS"];
  const kills = [member(host, 0), member(host, 1), member(host, 2)] as const;
  await host.repeat("synod status", /^healthy: 3 of 3/m);
  await host.run("synod put a one");
  return kills;
}

/** A cluster of one at port 8000. */
async function startStranger(host: Host): Promise<void> {
  serve(host, 0, 9100, [9100]);
  await host.run("synod --endpoints :8000 put a strange");
}

function start({ env, folder }: Host, line: string): Running {
  return new Running(spawnProgram("sh", ["-c", `exec ${line}`], { cwd: folder, env }));
}

/** Resolves when the prompt has asked for the members, before any line is typed. */
async function openPrompt(host: Host, words: string): Promise<Running> {
  const prompt = start(host, `synod client --debug ${words}`);
  await prompt.prints(/"method":"MemberList"/);
  return prompt;
}

async function goOn(host: Host): Promise<void> {
  const [killFirst, ...killOthers] = await startCluster(host);
  const lease = /^lease (\S+)/.exec(await host.run(`synod lease grant ${2 * TTL_SECONDS}`))?.[1];
  using renewer = start(host, `synod lease keep-alive ${lease}`);
  using watch = start(host, "synod watch a --rev 2");
  using lock = start(host, `synod lock job --ttl ${TTL_SECONDS}`);
  using leader = start(host, `synod elect boss me --ttl ${TTL_SECONDS}`);
  using namedWatch = start(host, "synod watch a --rev 2 --endpoints :8000 2>&1 >named-watch.txt");
  using prompt = await openPrompt(host, "");
  using namedPrompt = await openPrompt(host, ":8000 --command-timeout 5s"); // the 30 s of `play` would race with `prints`
  await Promise.all([renewer.prints(/keepalived/), watch.prints(/one/), lock.prints(/job\//), leader.prints(/boss\//)]);
  await host.repeat("cat named-watch.txt", /one/);

  await killFirst();
  prompt.child.stdin.write("PUT a two\nWATCH a\n");
  await Promise.all([prompt.prints(/^OK\n(.*\n)*Watching/m), watch.prints(/two/), namedWatch.prints(NO_SERVER)]);
  namedPrompt.child.stdin.write("GET a\n");
  await namedPrompt.prints(/^try: synod client 127\.0\.0\.1:8001,127\.0\.0\.1:8002$/m);
  await pause(TTL_SECONDS * 1000);
  await until("a renewal at another server", () => renewer.output.split("keepalived").length > 2 || null);
  for (const { child, output } of [lock, leader, renewer]) {
    equal(child.exitCode, null, output);
  }
  match(await host.run("synod get '' --prefix --keys-only"), /^boss\/.*^job\//ms);

  await Promise.all(killOthers.map((kill) => kill()));
  await Promise.all([watch, lock, leader, renewer, prompt].map((command) => command.prints(NO_SERVER)));
  member(host, 1);
  member(host, 2);
  await host.repeat("synod put a three");
  await Promise.all([watch.prints(/three/), prompt.prints(/^The watch goes on\.$/m), prompt.prints(/three/)]);
  equal(watch.output.match(/^No server/gm)?.length, 1, watch.output);
}

async function stay(host: Host): Promise<void> {
  const [killFirst, ...killOthers] = await startCluster(host);
  await host.run("synod user add root:secret; synod user grant-role root root; synod auth enable");
  using watch = start(host, "synod watch a --rev 2 --user root:secret");
  using prompt = await openPrompt(host, "--user root:secret");
  await watch.prints(/one/);

  await killFirst();
  await startStranger(host);
  prompt.child.stdin.write("PUT a two\n");
  await watch.prints(/two/);

  await Promise.all(killOthers.map((kill) => kill()));
  prompt.child.stdin.write("PUT a three\n");
  await Promise.all([prompt.prints(OTHER_CLUSTER), watch.prints(OTHER_CLUSTER)]);
  equal(await watch.status(), 5);
  doesNotMatch(watch.output, /strange/);
  equal(await host.run("synod get a"), "a\nstrange\n");
}

await networkTest(import.meta.url, "open commands go on at the other servers, and say when they have none", LIMIT_MS, () =>
  play("Synod", goOn),
);
await networkTest(import.meta.url, "they do not go on at another cluster that takes a port", LIMIT_MS, () => play("Synod", stay));
