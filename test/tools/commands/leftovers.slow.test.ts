// Only in a full run.
/** What an operator gives to a command wins over the files that other clusters have left on the machine. */
import { equal, match } from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { withCluster } from "../../support/cluster.ts";
import { SECRET, synod } from "../../support/processes.ts";

const folder = mkdtempSync(join(tmpdir(), "synod-leftovers-"));
after(() => rmSync(folder, { recursive: true }));

const OTHER_SECRET = "ab".repeat(32);
const CA = "--cacert synod-certs/ca.crt";
const certificateOf = (user: string): string => `${CA} --cert synod-certs/user-${user}.crt --key synod-certs/user-${user}.key`;

/** The variables of a user whose default secret file holds `secret`. */
function userWith(secret: string, mode = 0o600): Record<string, string> {
  const home = mkdtempSync(join(folder, "home-"));
  writeFileSync(join(home, ".synod_secret"), secret, { mode });
  return { HOME: home, XDG_CONFIG_HOME: home, SYNOD_SECRET: "" };
}

async function expect(words: string, env: Record<string, string>, status: number, pattern: RegExp): Promise<void> {
  const result = await synod(words.split(" "), { cwd: folder, env });
  match(result.stdout + result.stderr, pattern, words);
  equal(result.status, status, words);
}

test("a leftover secret beats neither a certificate nor a login", async (t) => {
  await synod(["certs", "--server", "db,127.0.0.1", "--user", "alice"], { cwd: folder });
  const file = (name: string): string => join(folder, "synod-certs", name);
  writeFileSync(file("root-password"), "pw");
  const settings = {
    cert: file("server-db.crt"),
    key: file("server-db.key"),
    client_ca: file("client-ca.crt"),
    root_password_file: file("root-password"),
    bcrypt_cost: 4,
  };
  await withCluster({ size: 1, settings, observer: { secret: SECRET } }, async ({ endpoints: [endpoint = ""] }) => {
    const [stranger, holder] = [userWith(OTHER_SECRET), userWith(SECRET)];
    const [root, alice] = ["root", "alice"].map((user) => `--endpoints ${endpoint} ${certificateOf(user)}`);

    await t.test("root's certificate serves each command for operators", async () => {
      await expect(`backup 1.backup ${root}`, stranger, 0, /verified/);
      await expect(`member list ${root}`, stranger, 0, /Voters: 1/);
      await expect(`member promote 1 ${root}`, stranger, 0, /votes already/);
      await expect(`handover 1 ${root}`, stranger, 0, /coordinat/);
      await expect(`upgrade finish ${root}`, stranger, 0, /already/);
    });

    await t.test("so does a login from a variable, and a flag beats the variable of a secret", async () => {
      await expect(`backup 2.backup ${alice}`, { ...stranger, ETCDCTL_USER: "root:pw" }, 0, /verified/);
      await expect(`backup 3.backup ${root}`, { ...stranger, SYNOD_SECRET: OTHER_SECRET }, 0, /verified/);
    });

    await t.test("a file that cannot be used is not opened", async () => {
      await expect(`backup 4.backup ${root}`, userWith("short", 0o644), 0, /^\S+4\.backup: .*verified\.\n$/);
    });

    await t.test("after a refusal the secret is tried, but it hides neither that nor a wrong password", async () => {
      await expect(`backup 5.backup ${alice}`, holder, 0, /verified/);
      await expect(`backup 6.backup ${alice}`, stranger, 4, /^(?![\s\S]*fingerprint).*permission denied/);
      await expect(`backup 7.backup ${alice} --user root:wrong`, holder, 2, /authentication failed/);
    });

    await t.test("a context that trusts any server does not switch off --cacert", async () => {
      await expect(`context add lax ${root} --insecure-skip-tls-verify`, stranger, 0, /lax/);
      await expect("put k v -c lax", stranger, 0, /OK/);
      await expect("put k v -c lax --cacert synod-certs/client-ca.crt", stranger, 2, /certificate/);
    });

    await t.test("the list of a killed `synod up` does not hide the current context", async () => {
      await expect(`context add db ${root}`, stranger, 0, /db/);
      await expect("context use db", stranger, 0, /db/);
      mkdirSync(join(folder, "synod-data"));
      writeFileSync(join(folder, "synod-data", "endpoints"), `unix://${join(folder, "gone.sock")}\n`);
      await expect("backup 8.backup", stranger, 0, /verified/);
    });
  });
});

test("a list of members needs no secret, so that of another cluster does not stop it", async () => {
  await withCluster({ size: 1 }, async ({ endpoints: [endpoint = ""] }) => {
    await expect(`member list --endpoints ${endpoint}`, userWith(OTHER_SECRET), 0, /Voters: 1/);
  });
});
