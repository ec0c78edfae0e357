// Only in a full run.
/** Real servers, started with etcd's flags and read as its launchers and log filters read them. */
import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, type TestContext, test } from "node:test";
import { askHttp } from "../../../support/http-ask.ts";
import { ending, freePorts, type RunOptions } from "../../../support/processes.ts";
import { until } from "../../../support/wait.ts";
import { LAUNCHER, Service, words } from "./service.ts";

const folder = mkdtempSync(join(tmpdir(), "synod-log-"));
after(() => rmSync(folder, { recursive: true, force: true }));
const READY = /ready to serve client requests/;
const SIGNS = [READY, /"status":"SERVING"/, /serving client traffic insecurely; this is strongly discouraged!/];
const LISTENS = /now serving peer\/client\/metrics/;
const { SYNOD_ETCD: ETCD = "" } = process.env;
const LACKS_ETCD = ETCD === "" && "needs etcd 3.5.30 or newer: set SYNOD_ETCD";

type Options = RunOptions & { readonly program?: readonly string[]; readonly peer?: number | undefined; readonly scheme?: string };

async function start(t: TestContext, flags: string, { program = [LAUNCHER, "server"], peer = 0, scheme = "http", ...run }: Options = {}) {
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const url = `${scheme}://${address}`;
  const line = `--listen-peer-urls http://127.0.0.1:${peer} --listen-client-urls ${url} --advertise-client-urls ${url} ${flags}`;
  const server = new Service([...program, ...words(line)], { cwd: mkdtempSync(join(folder, "server-")), ...run });
  const ended = ending(server.child);
  t.after(() => {
    server.child.kill("SIGKILL");
    return ended;
  });
  const streams = { stdout: "", stderr: "" };
  for (const name of ["stdout", "stderr"] as const) {
    server.child[name].on("data", (chunk) => {
      streams[name] += chunk;
    });
  }
  return { server, streams, put: async () => (await askHttp(address, "/v3/kv/put", '{"key":"YQ=="}')).status };
}

for (const [name, program, skip] of [
  ["Synod", [LAUNCHER, "server"], false],
  ["etcd", [ETCD], LACKS_ETCD],
] as const) {
  test(`${name} gives the signs on stderr, and then takes a write`, { skip }, async (t) => {
    const { streams, put } = await start(t, "", { program });
    for (const sign of [LISTENS, /serving peer traffic/, ...SIGNS]) {
      await until("a sign", () => assert.match(streams.stderr, sign));
    }
    assert.deepEqual([await put(), streams.stdout], [200, ""]);
  });

  test(`${name} writes zap's fields to stdout`, { skip }, async (t) => {
    const { streams } = await start(t, "--logger zap --log-outputs stdout --auto-tls", { program, scheme: "https" });
    await until("the sign", () => assert.match(streams.stdout, /serving client traffic securely/));
    for (const line of streams.stdout.split("\n").slice(0, -1)) {
      assert.match(line, /^\{"level":"(info|warn)","ts":"[\d-]{10}T[\d:]{8}\.\d+[^"]+",.*"msg":"/);
    }
    assert.doesNotMatch(streams.stderr, READY);
    assert.doesNotMatch(streams.stdout, /insecurely/);
  });
}

test("a founder is not ready before the other runs, and without --logger its levels are numbers", async (t) => {
  const [a, b] = await freePorts(2);
  const members = `--initial-cluster a=http://127.0.0.1:${a},b=http://127.0.0.1:${b}`;
  const first = await start(t, `--name a ${members}`, { peer: a });
  await first.server.prints(LISTENS);
  await first.server.prints(/"founding"/);
  assert.deepEqual(
    SIGNS.filter((sign) => sign.test(first.server.output)),
    [],
  );
  for (const { server, put } of [await start(t, `--name b ${members}`, { peer: b }), first]) {
    await server.prints(/^\{"level":30,"time":.*serving insecure client requests on 127\.0\.0\.1:/m);
    assert.equal(await put(), 200);
  }
});

test("the journal gets priorities, and a full file is rotated", async (t) => {
  const cwd = mkdtempSync(join(folder, "full-"));
  writeFileSync(join(cwd, "etcd.log"), "\n".repeat(2 ** 20));
  const flags = '--log-outputs systemd/journal,etcd.log --enable-log-rotation --log-rotation-config-json {"maxsize":1,"compress":true}';
  const { server } = await start(t, `${flags} --pre-vote`, { cwd, env: { JOURNAL_STREAM: "8:1" } });
  await server.prints(/^<4>\{"level":40.*^<6>\{[^\n]*ready to serve/ms);
  await until("the rotation", () => assert.match(readdirSync(cwd).sort().join(), /^default\.etcd,etcd-[\dT.-]+\.log\.gz,etcd\.log$/));
  await until("the new file", () => assert.match(readFileSync(join(cwd, "etcd.log"), "utf8"), /^\{.*ready to serve/s));
});
