/** Asks etcd itself whether it serves with the settings of its service: starts it alone, and calls it as the operator and its peers will. */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, existsSync, openSync, readFileSync } from "node:fs";
import { get } from "node:https";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { asksForTls, lowestAddress, splitAddress } from "../../base/address.ts";
import { hasCode, messageOf } from "../../client/checks.ts";
import { KV } from "../../client/wire/etcd.ts";
import { knock } from "../../mirror/ports.ts";
import { readInput } from "../../terminal/input/file.ts";
import { warn } from "../../terminal/output/print.ts";
import type { Difference } from "./differences.ts";
import type { Program } from "./etcd-programs.ts";
import { checkSpace, makeFolder, remove } from "./files.ts";
import type { Member } from "./member.ts";
import type { Connection } from "./task.ts";
import { hasRestrictions, trialAuthority, tryCallers } from "./trial-callers.ts";
import { TRIAL_LOG, type TrialSettings, trialSettings } from "./trial-settings.ts";

/** The time for a start on a busy machine. Two election timeouts come on top. */
const START_MS = 30_000;
const POLL_MS = 50;
/** etcd logs why it has dropped a caller, or why it exits, only after the caller has noticed. */
const LAST_WORDS_MS = 300;
/** Runs its arguments, and kills its own process group when stdin closes. So etcd does not outlive a command that is killed. */
const WATCHDOG = 'exec 3<&0; (read -r _ <&3; kill -9 0) & exec "$@"';
/** Variables that would bring in other settings, or report to the operator's service manager. */
const NOT_INHERITED = /^(ETCD_(?!UNSUPPORTED_ARCH)|NOTIFY_SOCKET$)/;

/** Without a program, no restriction of callers can be shown. */
export async function tryEtcd(etcd: Program | undefined, member: Member, connection: Connection): Promise<readonly Difference[]> {
  if (etcd === undefined) {
    const text = "without an etcd program on the PATH, nothing shows that it obeys the lists of allowed or revoked certificates";
    return hasRestrictions(member.service) ? [{ name: "etcd-access", text }] : [];
  }
  const folder = join(member.folders.moves, "trial");
  checkSpace(member.folders.moves, 0);
  remove(folder);
  const found = conflictOf(member) ?? (await outcomeOf(etcd, member, connection, makeFolder(folder)).finally(() => remove(folder)));
  const named = (name: Difference["name"], clause: string): Difference => ({ name, text: `${etcd.path} ${etcd.version} ${clause}` });
  if (typeof found !== "string") {
    return found.map((clause) => named("etcd-access", clause));
  }
  const untried = named("etcd-access", "has therefore not shown that it obeys the lists of allowed or revoked certificates");
  return [named("etcd-start", found), ...(hasRestrictions(member.service) ? [untried] : [])];
}

/** The trial cannot show this one, because it must not look for other members. */
function conflictOf({ given }: Member): string | undefined {
  const lists = ["initial-cluster", "discovery", "discovery-srv", "discovery-endpoints"].flatMap(
    (name) => given.get(name)?.origin.where ?? [],
  );
  return lists.length > 1 ? `takes only one of ${lists.join(" and ")}` : undefined;
}

/** Why etcd does not serve, or else the restrictions that it does not keep. */
async function outcomeOf(etcd: Program, member: Member, connection: Connection, folder: string): Promise<string | readonly string[]> {
  const { start, service, config } = member;
  // etcd reads the list only when a peer calls. Before 3.6 it took every form that Synod takes.
  const callsPeerPort = service.peerCrl !== undefined && etcd.minor >= 6;
  const authority = await trialAuthority();
  const settings = trialSettings(member, { folder, callsPeerPort, authority: authority.cert });
  const log = openSync(join(folder, TRIAL_LOG), "a");
  const child = spawn("/bin/sh", ["-c", WATCHDOG, "sh", etcd.path, ...settings.words], {
    cwd: existsSync(`${start.workingDir}/.`) ? start.workingDir : folder,
    env: { ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !NOT_INHERITED.test(name))), ...settings.variables },
    stdio: ["pipe", log, log],
    detached: true,
  });
  closeSync(log);
  const exited = once(child, "exit");
  const hasExited = (): boolean => child.exitCode !== null || child.signalCode !== null;
  try {
    const timeoutMs = START_MS + 2 * config.suspectMs;
    const url = settings.clientUrls.find(asksForTls) ?? settings.clientUrls[0] ?? "";
    const deadline = performance.now() + timeoutMs;
    while (!hasExited() && performance.now() < deadline && (await knock(`127.0.0.1:${/:(\d+)/.exec(url)?.[1]}`, timeoutMs)) !== "open") {
      await pause(POLL_MS);
    }
    const failure = hasExited()
      ? "exits"
      : ((await callAsOperator(url, member, { ...connection, timeoutMs })) ??
        (callsPeerPort ? await callAsPeer(settings, member) : undefined));
    await Promise.race([exited, pause(LAST_WORDS_MS)]);
    if (failure === undefined && !hasExited()) {
      return (await tryCallers(member, settings, { authority, timeoutMs, dial: connection.dial })).map(settings.restored);
    }
    const words = complaintIn(readFileSync(join(folder, TRIAL_LOG), "utf8"));
    return settings.restored(
      `${hasExited() ? "exits" : failure}${words === undefined ? "" : `; it says: ${words}${suspectsOf(words, member)}`}`,
    );
  } finally {
    child.stdin?.destroy();
    await exited;
  }
}

/** The trial has no users, so the call needs no login. */
async function callAsOperator(url: string, { config, service }: Member, { dial, tls, timeoutMs }: Connection): Promise<string | undefined> {
  // The URL has the name as it was written: the address has 127.0.0.1 for localhost.
  const advertised = config.clientUrls.find((one) => lowestAddress([one]) === config.clientAddress) ?? config.clientAddress;
  const serverName = splitAddress(advertised.replace(/^\w+:\/\//, "")).host;
  // With --auto-tls the trial has a certificate of its own.
  const verified = config.selfSigned === "true" || tls === undefined ? { insecureSkipVerify: true } : { ...tls, serverName };
  // A Synod that is stopped, or serves plain text, needs no certificates. Only a CRL cannot be tried without them.
  const mayRefuse = tls === undefined && service.clientCa !== undefined && service.clientCrl === undefined;
  if (tls === undefined && asksForTls(url)) {
    warn("without --cacert, --cert and --key, the trial of etcd cannot show that clients connect by TLS");
  }
  await using caller = dial({
    endpoints: [url],
    tls: asksForTls(url) ? verified : undefined,
    timeoutMs,
    dialTimeoutMs: timeoutMs,
    failsFast: true,
  });
  const whose = !asksForTls(url)
    ? ""
    : tls === undefined
      ? " without --cacert, --cert and --key"
      : ` to ${serverName} with your certificates`;
  return await caller.read(KV.range, { key: Buffer.from("trial") }).then(
    () => undefined,
    (error: unknown) => (mayRefuse && !hasCode(error, "timeout") ? undefined : `serves no call${whose}: ${messageOf(error)}`),
  );
}

function callAsPeer({ peerUrls }: TrialSettings, { config: { peerCertificate } }: Member): Promise<string | undefined> {
  const { cert = "", key = "" } = peerCertificate?.dialling ?? peerCertificate ?? {};
  const options = { cert: readInput(cert, "certificates"), key: readInput(key, "certificates"), rejectUnauthorized: false, agent: false };
  return new Promise((resolve) => {
    get(`${peerUrls[0]}/version`, { ...options, signal: AbortSignal.timeout(START_MS) }, (answer) => resolve(void answer.resume())).on(
      "error",
      () => resolve("refuses this member's peer certificate"),
    );
  });
}

/** etcd's last error. It logs in JSON or in text, and prints its usage after a wrong flag. */
function complaintIn(log: string): string | undefined {
  const lines = log.split(/^(?:Usage:|goroutine \d+ )/m)[0]?.split("\n") ?? [];
  const errors = lines.flatMap((line) => /"error": ?("(?:[^"\\]|\\.)*")/.exec(line)?.[1] ?? []).map((text) => String(JSON.parse(text)));
  const plain = lines.findLast((line) => /^[a-z].* /i.test(line) || / [CE] \| /.test(line));
  return plain ?? errors.findLast((text) => !/EOF$|closed network connection|[sS]erver closed|schema version|term information/.test(text));
}

/** Names the settings that etcd's words seem to be about, where they do not. */
function suspectsOf(words: string, { given }: Member): string {
  const tokens = new Set(words.split(/[\s"',:=()]+/));
  const isAboutCrl = /crl|revocation/i.test(words);
  const suspects = [...given.values()].filter(({ name, text }) =>
    name.endsWith("crl-file")
      ? isAboutCrl
      : !words.includes(name) &&
        !/^(true|false|new)$/.test(text) &&
        (tokens.has(text.split("=")[0] ?? "") || (text.length > 8 && words.includes(text))),
  );
  const places = suspects.map(({ origin }) => origin.where).filter((where) => !words.includes(where));
  return places.length === 0 ? "" : ` (see ${places.join(", ")}${isAboutCrl ? ": from etcd 3.6 on, a CRL must be DER, of version 2" : ""})`;
}
