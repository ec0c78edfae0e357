/** From a server's settings to its status, and from there to the command for a new member and to the warnings of `synod status`. */
import { deepEqual, doesNotMatch, equal, match, notDeepEqual } from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { parse } from "yaml";
import { differingSettings } from "../api/operator/differences.ts";
import type { ServerRow } from "../api/operator/gather.ts";
import { joinCommand, joinNeeds, withAllRestrictions } from "../api/operator/join-command.ts";
import { row } from "../api/operator/testing/answers.ts";
import { present } from "../base/assert.ts";
import type { ServerConfig } from "../core/server/terms/config.ts";
import { camelCase, type Environment } from "../terminal/flags.ts";
import { planUp } from "../tools/up/plan.ts";
import { accessSettings } from "./access-settings.ts";
import { flagOf, SETTINGS, type Setting } from "./settings/settings.ts";
import { resolve } from "./settings/sources/testing/resolve.ts";
import { rowsOf } from "./testing/settings-row.ts";

const ADDRESSES = "--my-addr 10.0.0.4:8000 --my-paxos 10.0.0.4:9000 --join 10.0.0.1:9000";
const TLS = "--cert CERT --key KEY";
const MUTUAL = `${TLS} --client-ca CLIENT_CA`;
const PEERS = "--peer-cert PEER_CERT --peer-key PEER_KEY --peer-ca PEER_CA";
const JWT = "--jwt-method RS256 --jwt-key JWT_KEY";

/** The flags that two servers share, and those that one has beside the setting itself. Paths are as the printed command has them. */
const AROUND: ReadonlyArray<readonly [names: RegExp, both: string, beside?: string]> = [
  [/^(cert|key)$/, "", TLS],
  [/^(client_ca|plain_text)$/, TLS],
  [/^(client_crl|client_names|client_cert_hosts|cert_users)$/, MUTUAL],
  [/^peer_(cert|key|ca)$/, "", PEERS],
  [/^peer_client_/, PEERS, "--peer-client-cert PEER_CLIENT_CERT --peer-client-key PEER_CLIENT_KEY"],
  [/^peer_/, PEERS],
  [/^jwt_/, "", JWT],
  [/^audit_(writes|prefixes)$/, "--audit-log AUDIT_LOG"],
  [/^allowed_hosts$/, "--strict-hosts true"],
];

function configOf(words: string, env: Environment = {}): ServerConfig {
  const flags = Array.from(words.matchAll(/--(\S+) '?([^\s']+)/g), ([, name = "", value]) => [camelCase(name), value]);
  return resolve({ flags: Object.fromEntries(flags), env }).config;
}

const member = (words = ""): ServerConfig => configOf(`${ADDRESSES} ${words}`);

function otherValue({ name, kind, limit, example }: Setting): string {
  if (limit !== undefined) {
    return String(limit.default === limit.max ? limit.max - 1 : limit.default + 1);
  }
  return kind === "path" ? name.toUpperCase() : example.replaceAll("'", "");
}

/** A server that has `setting`, and one that differs in as little else as possible. */
function pairOf(setting: Setting): readonly [ServerConfig, ServerConfig] {
  const [, both = "", beside = ""] = AROUND.find(([names]) => names.test(setting.name)) ?? [];
  return [member(`${both} ${beside} ${flagOf(setting)} ${otherValue(setting)}`), member(both)];
}

/** As the last server would have it printed. */
function viewOf(rows: readonly ServerRow[]) {
  const answers = rows.flatMap(({ status }) => status ?? []);
  return withAllRestrictions(present(answers.at(-1), "an answer"), answers);
}

/** The flags of the command for a new member, after its addresses. */
function flagsFor(rows: readonly ServerRow[]): string {
  return joinCommand(viewOf(rows), "10.0.0.4:9000", false).replace(/.* --my-addr \S+ ?/, "");
}

for (const setting of SETTINGS.filter(({ scope }) => scope !== "own")) {
  test(`the command for a new member has ${setting.name}, and status ${setting.scope === "cluster" ? "warns" : "is silent"} if it differs`, () => {
    const [varied, usual] = pairOf(setting);
    notDeepEqual(varied, usual);
    const flags = flagsFor(rowsOf([varied, varied]));
    deepEqual(member(flags), varied);
    const names = flags.match(/--\S+/g) ?? [];
    deepEqual(names, [...new Set(names)]);
    for (const isRoot of [true, false]) {
      deepEqual(differingSettings(rowsOf([varied, varied], isRoot)), []);
      const warnings = differingSettings(rowsOf([varied, usual], isRoot));
      if (setting.scope === "cluster") {
        equal(warnings.length, 1, warnings.join("\n"));
        match(warnings.join(), /^(cert|key|plain_text)$/.test(setting.name) ? /without TLS/ : new RegExp(`\\b${setting.name}\\b`));
      } else {
        const peer = { self_signed: member(TLS), jwt_key: member("--jwt-method RS256 --jwt-public-key K"), jwt_public_key: member(JWT) };
        const other = new Map(Object.entries(peer)).get(setting.name) ?? usual;
        deepEqual(differingSettings(rowsOf([varied, other], isRoot)), []);
      }
    }
  });
}

test("defaults, and values that follow the machine or another setting, give no flag and no warning", () => {
  const spelled = member("--ping-ms 100 --max-key-bytes 4KiB --max-txn-ops 128 --admin-from loopback --cert-users false");
  const rows = rowsOf([member("--max-memory-bytes 256MiB --coordinator-priority 2 --log-level debug"), spelled, member()]);
  deepEqual([flagsFor(rows), differingSettings(rows)], ["", []]);
  equal(flagsFor(rowsOf([member("--max-request-bytes 2KiB")])), "--max-request-bytes 2KiB");
  equal(flagsFor(rowsOf([member("--quorum majority --min-voters 2")])), "--quorum majority");
});

test("quota_bytes and history_* count as set even with their default, since the server then acts otherwise", () => {
  const flags = "--quota-bytes 2GiB --history-max-age-ms 8760h --history-max-bytes 256MiB";
  equal(flagsFor(rowsOf([member(flags)])), flags);
  equal(differingSettings(rowsOf([member(flags), member()])).length, 3);
});

test("paths and the order of a list may differ, and so may what the servers tell a caller", () => {
  const [one, other] = [
    `${PEERS} --peer-names a,b --audit-log /a`,
    "--peer-cert /c --peer-key /k --peer-ca /a --peer-names b,a --audit-log /b",
  ];
  const configs = [member(one), member(other)];
  deepEqual(differingSettings([...rowsOf(configs), ...rowsOf(configs, false)]), []);
});

test("where members differ, status names the values, and the command leaves the choice to the operator", () => {
  const rows = rowsOf([member("--admin-from anywhere --quota-bytes 64MiB"), member("--quota-bytes 1GiB")]);
  equal(flagsFor(rows), "--admin-from ADMIN_FROM --quota-bytes QUOTA_BYTES");
  deepEqual(differingSettings(rows), [
    "The servers have different settings: admin_from is anywhere at 10.0.0.1:8000; not set at 10.0.0.2:8000. Give all the same.",
    "The servers have different settings: quota_bytes is 64MiB at 10.0.0.1:8000; 1GiB at 10.0.0.2:8000. Give all the same.",
  ]);
});

test("the command has quorum majority if any member has it, as status advises", () => {
  equal(flagsFor(rowsOf([member("--quorum majority"), member()])), "--quorum majority");
});

test("only root learns lists, jwt_method and secret_file, and nobody another path", () => {
  const lists =
    "--client-names hidden --peer-cert-hosts hidden --allowed-origins https://hidden --strict-hosts true --allowed-hosts hidden";
  const config = member(`${MUTUAL} ${PEERS} ${JWT} ${lists} --audit-log /hidden --secret-file /secret`);
  deepEqual(Object.values(accessSettings(config, false)).filter(Boolean), ["true", "false"]); // strict_hosts and plain_text
  deepEqual(
    Object.values(accessSettings(config, true))
      .join()
      .match(/(?<![:/])\/\w+/g),
    ["/secret"],
  );
});

test("a server of 0.7.0 is compared only in what it tells", () => {
  const older = row(2, { quorum: "shrinking", access: { plain_text: "true", audit_log: "" } });
  const flags = "--audit-log AUDIT_LOG --audit-writes true --quota-bytes 64MiB";
  const mixed = [...rowsOf([member(flags)]), older];
  deepEqual([flagsFor(mixed), differingSettings(mixed)], [flags, []]);
  doesNotMatch(joinNeeds(viewOf(mixed)), /may lack/);
  match(joinNeeds(viewOf([older])), /may lack/);
  match(differingSettings([...rowsOf([member()]), older]).join(), /audit_log is not set at 10.0.0.1:8000; set at 10.0.0.2:8000/);
});

test("a member with etcd's flags and one with the printed command cause no warning", () => {
  const urls = "--listen-client-urls http://10.0.0.1:2379 --advertise-client-urls http://10.0.0.1:2379";
  const usual = "--quorum majority --open-to-all true --admin-from certificate";
  for (const [given, printed] of [
    ["", `${usual} --history-max-age-ms 876000h`],
    ["--auto-compaction-retention 1 --election-timeout 1000", `${usual} --grant-ms 1s --suspect-ms 1s --history-max-age-ms 1h`],
    ["--quota-backend-bytes 0 --heartbeat-interval 100 --history-max-bytes 1GiB", `${usual} --history-max-bytes 1GiB`],
  ]) {
    const first = configOf(`${urls} ${given}`);
    equal(flagsFor(rowsOf([first])), printed);
    deepEqual(differingSettings(rowsOf([first, member(printed)])), []);
  }
});

test("a member that is open beside a closed one causes a warning; one with a root password or of 0.8.0 does not", () => {
  const urls = "--listen-client-urls http://10.0.0.1:2379 --advertise-client-urls http://10.0.0.1:2379";
  const closed = member("--quorum majority --admin-from certificate --history-max-age-ms 876000h");
  match(differingSettings(rowsOf([configOf(urls), closed])).join(), /open_to_all is true at 10.0.0.1:8000; not set at 10.0.0.2:8000/);
  deepEqual(differingSettings(rowsOf([configOf(urls), configOf(urls, { ETCD_ROOT_PASSWORD: "sesame" })])), []);
  const upgrading = [...rowsOf([member("--open-to-all true")]), row(2, { quorum: "shrinking", access: { plain_text: "true" } })];
  deepEqual([flagsFor(upgrading), differingSettings(upgrading)], ["--open-to-all true", []]);
});

test("the servers of synod up cause no warning, and need no flag", () => {
  const rows = rowsOf(planUp("3", { trace: true }, undefined).servers.map(({ argument }) => resolve({ text: argument }).config));
  deepEqual([rows.length, flagsFor(rows), differingSettings(rows)], [3, "", []]);
});

test("the servers of the compose file cause no warning", () => {
  const file = parse(readFileSync(new URL("../../deploy/compose.yaml", import.meta.url), "utf8"), { merge: true });
  const services: ReadonlyArray<{ command: string; environment: Environment }> = Object.values(file.services);
  const rows = rowsOf(services.map(({ command, environment }) => configOf(command, environment)));
  deepEqual(
    [rows.length, flagsFor(rows), differingSettings(rows)],
    [3, "--quorum majority --secret-file /etc/synod/secret --open-to-all true", []],
  );
});
