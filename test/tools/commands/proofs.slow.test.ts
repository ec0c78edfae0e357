// Only in a full run.
/**
 * Which proof a command shows to the Admin service, as a table of proofs against servers. The servers have no certificate, so a relay in
 * front of one sees a handshake only if the command shows the secret. leftovers.slow.test.ts has the cases with certificates.
 */
import { deepEqual, match } from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, type TestContext, test } from "node:test";
import { type Cluster, withCluster } from "../../support/cluster.ts";
import { SECRET, synod } from "../../support/processes.ts";
import { Relay } from "../../support/relay.ts";

const folder = mkdtempSync(join(tmpdir(), "synod-proofs-"));
after(() => rmSync(folder, { recursive: true }));

const OTHER_SECRET = "ab".repeat(32);

function homeWith(secret?: string): string {
  const home = mkdtempSync(join(folder, "home-"));
  if (secret !== undefined) {
    writeFileSync(join(home, ".synod_secret"), secret, { mode: 0o600 });
  }
  return home;
}

/** Where the user has a secret, and whose. */
const HOLDINGS = {
  none: {},
  "ours at home": { HOME: homeWith(SECRET) },
  "another's at home": { HOME: homeWith(OTHER_SECRET) },
  "ours in a variable": { SYNOD_SECRET: SECRET },
  "another's in a variable": { SYNOD_SECRET: OTHER_SECRET },
};

type Row = readonly [words: string, holding: keyof typeof HOLDINGS, status: number, secret: "shown" | "kept", output: RegExp];

async function check(t: TestContext, cluster: Cluster, rows: readonly Row[]): Promise<void> {
  for (const [words, holding, status, secret, output] of rows) {
    await t.test(`${words}; secret: ${holding}`, async (row) => {
      const relay = await Relay.to(cluster.server(0).clientAddress);
      row.after(() => relay.close());
      const env = { HOME: homeWith(), SYNOD_SECRET: "", ...HOLDINGS[holding] };
      const result = await synod([...words.split(" "), "--endpoints", relay.endpoint], { cwd: folder, env });
      match(result.stdout + result.stderr, output);
      deepEqual([result.status, relay.handshakes > 0 ? "shown" : "kept"], [status, secret]);
    });
  }
}

test("a store without users", (t) =>
  withCluster({ size: 1 }, (cluster) =>
    check(t, cluster, [
      ["status", "ours at home", 0, "kept", /healthy/],
      ["status", "another's in a variable", 0, "kept", /healthy/],
      ["member list", "another's at home", 0, "kept", /Voters: 1/],
      ["handover 1", "none", 4, "kept", /--secret-file/],
      ["handover 1", "ours at home", 0, "shown", /coordinates/],
      ["handover 1", "another's at home", 2, "shown", /fingerprint/],
      ["console", "none", 3, "kept", /does not have/],
      ["console", "another's at home", 2, "shown", /fingerprint/],
    ]),
  ));

test("a store with users", (t) => {
  const passwordFile = join(folder, "root-password");
  writeFileSync(passwordFile, "pw", { mode: 0o600 });
  const settings = { root_password_file: passwordFile, bcrypt_cost: 4, quorum: "majority" };
  return withCluster({ size: 3, settings, observer: { secret: SECRET } }, async (cluster) => {
    const added = await synod(["user", "add", "ann:pw", "--user", "root:pw", "--endpoints", cluster.endpoints.join()]);
    match(added.stdout, /created/);
    await check(t, cluster, [
      ["status", "none", 4, "kept", /--user NAME/],
      ["status", "ours at home", 0, "shown", /healthy/],
      ["status", "another's at home", 4, "shown", /--user NAME/],
      ["status --user ann:pw", "ours in a variable", 0, "kept", /healthy/],
      ["status --user ann:wrong", "ours at home", 2, "kept", /authentication failed/],
      ["member list --user ann:wrong", "ours at home", 2, "kept", /authentication failed/],
      ["member promote 1 --user root:pw", "another's in a variable", 0, "kept", /votes already/],
      ["member promote 1 --user ann:pw", "none", 4, "kept", /permission denied/],
      ["member promote 1 --user ann:pw", "ours at home", 0, "shown", /votes already/],
      ["member promote 1 --user root:wrong", "ours in a variable", 2, "kept", /authentication failed/],
      ["console --user root:wrong", "ours at home", 2, "shown", /authentication failed/],
      ["backup 1.backup --user ann:pw", "another's at home", 4, "shown", /^(?![\s\S]*fingerprint).*permission denied/],
      ["backup 2.backup --user root:wrong", "ours at home", 2, "kept", /authentication failed/],
      ["backup 3.backup", "ours at home", 0, "shown", /verified/],
    ]);

    await Promise.all(cluster.others(0).map((server) => server.kill()));
    await cluster.awaitStatus(0, "no quorum", ({ blocked, coordinator }) => blocked !== "" && coordinator === "");
    const login = "--user root:pw --command-timeout 3s";
    await t.test("without a quorum", (blocked) =>
      check(blocked, cluster, [
        [`member list ${login}`, "ours at home", 5, "shown", /Only 1 of 3 voters/],
        [`member list ${login}`, "another's at home", 1, "shown", /answers, but a login needs a quorum/],
        [`backup 4.backup ${login}`, "ours at home", 1, "kept", /Only 1 of 3 voters/],
        [`console ${login}`, "ours at home", 0, "shown", /#token=/],
      ]),
    );
  });
});
