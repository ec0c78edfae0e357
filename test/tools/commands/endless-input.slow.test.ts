/** Each flag, variable and pipe that names a file gets one that never ends. The command must refuse it, and name its limit. */
import { match, ok } from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { ONLY_IN_FULL } from "../../../src/base/testing/run-settings.ts";
import { freePorts, runProgram, SYNOD, synod } from "../../support/processes.ts";

const folder = mkdtempSync(join(tmpdir(), "synod-endless-"));
after(() => rmSync(folder, { recursive: true }));
await synod(["certs", "--server", "db,127.0.0.1"], { cwd: folder });
mkdirSync(join(folder, "endless", "synod"), { recursive: true });
symlinkSync("/dev/zero", join(folder, "endless", "synod", "contexts.json"));

const [port, paxosPort] = await freePorts(2);
const SERVER = `synod server --my-addr 127.0.0.1:${port} --my-paxos 127.0.0.1:${paxosPort} --replica 127.0.0.1:${paxosPort} --data-dir $(mktemp -d)`;
const CERTIFICATE = "--cert synod-certs/server-db.crt --key synod-certs/server-db.key";

const IN_GATE: Readonly<Record<string, string>> = {
  "synod get k --cacert /dev/zero": "16 MiB",
  "synod get k --secret-file /dev/zero": "1 MiB",
  "yes | synod put k": "64 MiB",
  [`${SERVER} --secret-file /dev/zero`]: "1 MiB",
};
const IN_FULL: Readonly<Record<string, string>> = {
  "synod get k --cert <(yes) --key synod-certs/user-root.key": "16 MiB",
  "XDG_CONFIG_HOME=endless synod context list": "1 MiB",
  "truncate -s 501M large; synod import '' large": "500 MiB",
  "(echo; yes 'put k v') | synod txn": "200000 lines",
  "yes | tr -d '\\n' | synod get k --user root": "128 MiB",
  "yes \"$(printf '%9999s')\" | synod check-history -": "1 GiB",
  "synod archive verify endless --identity /dev/zero": "1 MiB",
  [`AWS_ENDPOINT_URL=http://127.0.0.1:${port} AWS_EC2_METADATA_DISABLED=true AWS_CONFIG_FILE=/dev/zero synod archive list s3://bucket`]:
    "1 MiB",
  "synod server --config-file /dev/zero": "1 MiB",
  [`${SERVER} --root-password-file /dev/zero`]: "1 MiB",
  [`${SERVER} --jwt-method HS256 --jwt-key /dev/zero`]: "1 MiB",
  [`${SERVER} --cert /dev/zero --key /dev/zero`]: "1 MiB",
  [`${SERVER} ${CERTIFICATE} --client-ca synod-certs/client-ca.crt --client-crl /dev/zero`]: "8 MiB",
};

test("a file of another kind, with a million errors, is refused within a small heap", { skip: ONLY_IN_FULL }, async () => {
  const env = { NODE_OPTIONS: "--max-old-space-size=400", SYNOD_ENDPOINTS: `127.0.0.1:${port}` };
  for (const input of [`a: b\n${"]".repeat(1_000_000)}`, `a: [${",".repeat(1_000_000)}]`, `a: "${"\\q".repeat(1_000_000)}"`]) {
    match((await synod(["import", ""], { env, input })).stderr, /^Error: line \d: this is not valid YAML/);
  }
});

test("an export with more keys than the heap holds is refused", { skip: ONLY_IN_FULL }, async () => {
  const env = { NODE_OPTIONS: "--max-old-space-size=200", SYNOD_ENDPOINTS: `127.0.0.1:${port}` };
  const input = Array.from({ length: 2_000_000 }, (_, key) => `"${key}": ""\n`).join("");
  match((await synod(["import", ""], { env, input })).stderr, /^Error: line \d+: \d+ keys fill the \d+ MiB of memory/);
});

for (const [line, limit] of Object.entries({ ...IN_GATE, ...IN_FULL })) {
  test(line.replace(SERVER, "synod server"), { skip: line in IN_FULL && ONLY_IN_FULL }, async () => {
    const env = { HOME: folder, TMPDIR: folder, SYNOD_SECRET: "", SYNOD_ENDPOINTS: `127.0.0.1:${port}` };
    // Without a limit the command would fill the machine. This way it only fails.
    const script = `ulimit -d 1500000; synod() { "${SYNOD}" "$@"; }; ${line}`;
    const { status, stdout, stderr } = await runProgram("bash", ["-c", script], { cwd: folder, env });
    match(stdout + stderr, new RegExp(`(larger|longer|more) than ${limit}`));
    ok(status !== null && status > 0 && status <= 128, `status ${status}`);
  });
}
