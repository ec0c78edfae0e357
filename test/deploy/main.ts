/** `npm run check -- deploy`: builds the image, and runs it alone, as the compose file does, and as the chart does (docs/DEPLOYING.md). */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { chownSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { UNSHARE, whyNoNamespaces } from "../support/cut-network.js";
import { fail, flagsOf } from "../support/flags.js";
import { until } from "../support/wait.js";
import { chartSteps } from "./chart-steps.js";
import { type Container, Containers } from "./containers.js";
import { buildImage, type Image, readImage } from "./image.js";
import { startKubernetes } from "./kubernetes.js";
import { DEPLOY, missing, output, step, TOOLS } from "./tools.js";

const USAGE = "npm run check -- deploy [--node PROGRAM] [--image FOLDER]";
const API_PORT = 6443;

/** As Docker makes a named volume: with the owner that its place has in the image. */
function volume({ folder, image }: Containers, name: string, to: string): Container["mounts"][number] {
  const from = join(folder, name);
  const { uid, gid } = statSync(join(image.root, to));
  mkdirSync(from, { recursive: true });
  chownSync(from, uid, gid);
  return { from, to };
}

async function runAlone(containers: Containers): Promise<string> {
  const { uid, command, cwd } = containers.image;
  assert.notEqual(uid, 0);
  const container = { name: "alone", host: 0, uid, command, env: {}, mounts: [volume(containers, "alone", cwd)] };
  const run = (line: string): Promise<string> => containers.run(container, line.split(" "));
  containers.start(container);
  await until("a put", () => run("etcdctl put city Paris"));
  assert.match(await run("etcdctl member list"), /^[0-9a-f]+, started, default,/);
  await run("etcdctl snapshot save saved.db");
  await run("etcdutl snapshot status saved.db");
  assert.equal((await containers.end("alone", "SIGTERM")).status, 0);
  return `etcd, etcdctl and etcdutl work as uid ${uid}, on Node ${(await run("node -v")).trim()}`;
}

type Service = {
  readonly command: readonly string[];
  readonly environment: Container["env"];
  readonly volumes: ReadonlyArray<{ readonly source: string; readonly target: string }>;
  readonly healthcheck: { readonly test: readonly string[] };
};

async function runComposed(containers: Containers): Promise<string> {
  const { services } = JSON.parse(await output(["docker-compose", "-f", join(DEPLOY, "compose.yaml"), "config", "--format=json"]));
  const started = Object.entries<Service>(services).map(([name, { command, environment, volumes, healthcheck }], host) => {
    const mounts = volumes.map(({ source, target }) => volume(containers, source, target));
    const container = { name, host, uid: containers.image.uid, command, env: environment, mounts };
    containers.publish(name, host);
    containers.start(container);
    return { container, check: healthcheck.test.slice(1) };
  });
  for (const { container, check } of started) {
    await until(`${container.name} to be healthy`, () => containers.run(container, check));
    assert.match(await until("a healthy cluster", () => containers.run(container, ["synod", "status"])), /1 2 3 \(quorum majority\)/);
  }
  await containers.endAll();
  return "three voters share the secret that one of them made";
}

async function runAll(image: Image, folder: string): Promise<number> {
  const containers = new Containers(image, folder);
  try {
    await step("the image alone", () => runAlone(containers));
    await step("the compose file", () => runComposed(containers));
    await startKubernetes(folder, API_PORT);
    await chartSteps(containers);
    console.log("All checks passed.");
    return 0;
  } catch (error) {
    for (const name of readdirSync(folder).filter((file) => file.endsWith(".log"))) {
      console.error([`The end of ${name}:`, ...readFileSync(join(folder, name), "utf8").trimEnd().split("\n").slice(-8)].join("\n    "));
    }
    console.error(error);
    return 1;
  } finally {
    await containers.endAll();
  }
}

const text = { type: "string" } as const;
const flags = flagsOf(() => parseArgs({ options: { node: text, image: text, inside: text } }).values, USAGE);
const folder = flags.inside ?? mkdtempSync(join(tmpdir(), "synod-deploy-"));
const bundle = resolve(flags.image ?? join(folder, "image"));
if (flags.inside !== undefined) {
  process.exit(await runAll(readImage(bundle) as Image, folder));
}
process.on("exit", () => rmSync(folder, { recursive: true, force: true }));
const obstacles = [whyNoNamespaces(), ...TOOLS.filter((tool) => tool !== "promtool" && tool !== "systemd-analyze").map(missing)];
if (obstacles.some(Boolean)) {
  fail(`this check needs root on Linux, and these programs:\n${obstacles.filter(Boolean).join("\n")}`);
}
if (readImage(bundle) === null) {
  await step("build the image", () => buildImage(bundle, flags.node ?? process.execPath).then(() => "on a base without a distribution"));
}
// The build needs this machine's network. The rest runs in a network of its own.
const [unshare, ...args] = [...UNSHARE, process.execPath, process.argv[1] ?? "", `--image=${bundle}`, `--inside=${folder}`];
process.exitCode = spawnSync(unshare, args, { stdio: "inherit" }).status ?? 1;
