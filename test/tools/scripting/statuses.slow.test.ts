/**
 * Every command meets a wrong password, no server, an existing output file, a closed pipe and Ctrl-C. Its status is looked up in the
 * manual by its meaning. What a command declares decides which of them apply, so none can be left out. The exceptions
 * by name are the manual's.
 */
import { deepEqual, doesNotMatch, equal, match, ok } from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { open } from "node:fs/promises";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { IS_SHORT } from "../../../src/base/testing/run-settings.ts";
import { type Command, commandsOf } from "../../../src/tools/frame/command.ts";
import { SYNOD } from "../../../src/tools/programs/program.ts";
import { freePorts, NO_AWS, ROOT, type RunResult } from "../../support/processes.ts";
import { until } from "../../support/wait.ts";
import { ROWS, type Row } from "./rows.ts";
import { Script } from "./script.ts";
import { prepare, user } from "./stage.ts";

const MANUAL = readFileSync(join(ROOT, "docs/reference/commands.md"), "utf8");
const STACK = /\n\s+at /;
/** One for each kind of job, and those that write files. */
const IN_SHORT_RUN = ["get", "member list", "client", "backup", "snapshot save", "archive extract", "restore"];

const COMMANDS = new Map<string, Command>(
  commandsOf(SYNOD).flatMap((top): (readonly [string, Command])[] =>
    "run" in top ? [[top.name, top]] : top.commands.map((one) => [`${top.name} ${one.name}`, one]),
  ),
);

/** The one status whose row in the manual has these words. */
function statusFor(meaning: string): number {
  const rows = [...MANUAL.matchAll(/^\| (\d+) \| (.*) \|$/gm)].filter(([row]) => row.includes(meaning));
  equal(rows.length, 1, meaning);
  return Number(rows[0]?.[1]);
}

/** A server with a login, and with etcd's flags for `migrate`. */
const guard = new Script(user);
const [port, peerPort, nobody] = await freePorts(3);
const GUARDED = `http://127.0.0.1:${port}`;
const peer = `http://127.0.0.1:${peerPort}`;
const guarded = guard.start(`exec synod server --name one --data-dir data --bcrypt-cost 4 --initial-cluster one=${peer} \\
  --listen-client-urls ${GUARDED} --advertise-client-urls ${GUARDED} --listen-peer-urls ${peer} --initial-advertise-peer-urls ${peer}`);
user.cluster.own({ close: () => guarded.status("SIGKILL") });
await guard.output(`export ETCDCTL_ENDPOINTS=${GUARDED}; synod user add root:right; synod auth enable`);

/** Takes connections, and never answers. */
async function silentServer() {
  const sockets = new Set<Socket>();
  const server = createServer((socket) => sockets.add(socket.on("error", () => {}).resume())).listen(0, "127.0.0.1");
  await once(server, "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { sockets, url, [Symbol.asyncDispose]: () => server[Symbol.asyncDispose]() };
}

/** The error is on stderr, with a remedy, as text or as JSON. */
function assertFailure({ status, stdout, stderr }: RunResult, meaning: string, cause: RegExp): void {
  equal(status, statusFor(meaning), stdout + stderr);
  equal(stdout, "");
  match(stderr, /^Error: .*\ntry: |^\{"error":.*"try":/m);
  match(stderr, cause);
  doesNotMatch(stderr, STACK);
}

type Case = { readonly script: Script; readonly name: string; readonly line: string; readonly row: Row };
type Trouble = { appliesTo(row: Row, command: Command): unknown; meet(one: Case): Promise<void> };

const TROUBLES: Readonly<Record<string, Trouble>> = {
  "a wrong password": {
    appliesTo: (_, { needs }) => needs,
    async meet({ script, name, line }) {
      Object.assign(script.env, { ETCDCTL_ENDPOINTS: GUARDED, ETCDCTL_USER: "root:wrong" });
      assertFailure(await script.run(line), name === "endpoint health" ? "a check failed" : "a wrong password", /authentication failed/);
    },
  },
  "no server": {
    appliesTo: (_, { needs }) => needs,
    async meet({ script, name, line }) {
      Object.assign(script.env, {
        ETCDCTL_ENDPOINTS: `127.0.0.1:${nobody}`,
        SYNOD_COMMAND_TIMEOUT: "200ms",
        SYNOD_DIAL_TIMEOUT: "200ms",
      });
      if (name === "archive run") {
        using running = script.start(`exec ${line}`);
        await running.prints(/Warning: no connection.*Trying again/);
      } else if (name === "status") {
        const { status, stdout, stderr } = await script.run(line);
        deepEqual([status, stderr], [statusFor("the cluster is unhealthy"), ""]);
        match(stdout, /no server answers.*\ntry: /);
      } else {
        assertFailure(await script.run(line), name === "endpoint health" ? "a check failed" : "no connection", /no connection/);
      }
    },
  },
  "an existing output file": {
    appliesTo: (row) => row.writesFile && row.existing !== "updates its own",
    async meet({ script, line, row }) {
      const path = line.includes("out/d") ? "out/d/mine" : "out/f";
      await script.output(`mkdir -p out/d; echo mine >${path}`);
      if (row.existing === "replaces") {
        await script.output(`${line}; ${row.check}`);
      } else {
        assertFailure(await script.run(line), "an output file exists", /out\/[df]/);
        equal(await script.output(`cat ${path}`), "mine\n");
      }
      deepEqual(script.drafts, []);
    },
  },
  "a closed pipe": {
    appliesTo: (row) => !row.isQuiet,
    async meet({ script, line }) {
      using running = script.start(`mkfifo pipe; exec 3<>pipe >pipe 3<&-; exec ${line}`);
      equal(await running.status(), statusFor("could not be read or written"), running.output);
      doesNotMatch(running.output, STACK);
    },
  },
  "Ctrl-C": {
    appliesTo: (row, { needs }) => needs ?? row.waits ?? row.runsOn,
    async meet({ script, name, line, row }) {
      await using silent = await silentServer();
      const { url } = silent;
      Object.assign(script.env, NO_AWS, { SILENT: url, AWS_ENDPOINT_URL: url, AWS_ACCESS_KEY_ID: "a", AWS_SECRET_ACCESS_KEY: "b" });
      await script.output("mkfifo slow");
      const isAtWork = row.runsOn && (row.stopsCleanly || !row.isQuiet);
      using running = script.start(`exec ${row.waits ? `synod ${name} ${row.waits}` : line}`, isAtWork ? undefined : url);
      // A named pipe opens once it has a reader.
      await using writer = row.waits?.startsWith("slow") ? await open(join(script.cwd, "slow"), "w") : undefined;
      if (isAtWork) {
        await running.prints(row.runsOn);
      } else if (writer === undefined) {
        await until("its call", () => silent.sockets.size > 0 || running.child.exitCode !== null);
      }
      const status = await running.status("SIGINT");
      if (row.stopsCleanly) {
        equal(status, statusFor("success"), running.output);
      } else if (status === null) {
        equal(running.child.signalCode, "SIGINT");
      } else {
        deepEqual([status, running.output], [statusFor("interrupted"), "Error: interrupted\n"]);
      }
      deepEqual(script.drafts, []);
    },
  },
};

test("every command has a row", () => {
  deepEqual(Object.keys(ROWS).sort(), [...COMMANDS.keys()].sort());
  ok(Object.values(ROWS).every((row) => !row.writesFile || row.existing));
});

for (const [name, command] of COMMANDS) {
  const row = ROWS[name] ?? {};
  for (const [trouble, { appliesTo, meet }] of Object.entries(TROUBLES)) {
    if (appliesTo(row, command) && (!IS_SHORT || IN_SHORT_RUN.includes(name))) {
      test(`${name}: ${trouble}`, async () => {
        const script = await prepare(name, row);
        const [PORT, PEER_PORT] = (await freePorts(2)).map(String);
        Object.assign(script.env, { PORT, PEER_PORT, DATA_DIR: join(guard.cwd, "data") });
        await meet({ script, name, row, line: `synod ${name} ${row.words ?? ""}` }).finally(() => row.after && guard.output(row.after));
      });
    }
  }
}
