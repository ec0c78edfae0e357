/**
 * Turns etcd's flags, variables and configuration file into Synod's settings, which are then checked like any others.
 * It must never drop a value without a note for the log.
 */

import { parseDuration } from "../../../../base/quantities.ts";
import { LIMITS } from "../../../../core/server/terms/config.ts";
import type { Environment, Flags } from "../../../../terminal/flags.ts";
import { checkAll, type RawSettings, SettingError, throwAll } from "../../raw-settings.ts";
import { webOriginOf } from "../../server-addresses.ts";
import { showSettings } from "../../server-config.ts";
import { flagOf, SETTINGS, settingNamed, variableOf } from "../../settings.ts";
import { correctionTo } from "../misspelling.ts";
import { checkContradictions } from "./contradictions.ts";
import { type Discovery, discoveryOf, refusalsOf, withDiscovered } from "./discovery.ts";
import type { EtcdFlag } from "./flags.ts";
import { withFreePorts } from "./free-ports.ts";
import { etcdFlags, etcdVariables, type Given, itemsOf, mergeGiven, type Value } from "./given.ts";
import { translateLog } from "./log.ts";
import { setNearest } from "./numbers.ts";
import { beatsVariables } from "./precedence.ts";
import { ETCD_DEFAULT, Translation } from "./translation.ts";
import { type Owner, translateClientUrls, translateMetricsUrls, translatePeerUrls } from "./urls.ts";
import { translateUsers } from "./users.ts";

/** All settings of a server, and sentences for the log about the values that were ignored. */
export type Translated = {
  readonly settings: RawSettings;
  readonly notes: readonly string[];
  readonly discovery: Discovery;
  readonly given: Given;
};

/** A start with one of these settings is Synod's own, and takes no flag or variable of etcd. */
const OWN_ADDRESSES = ["my_addr", "my_paxos", "replica", "join"];

/**
 * Reads etcd's sources. The result adds them to `own`; it needs the data directory's owner, because etcd's initial-* flags count only for
 * a new server. Both steps throw `SettingError`.
 */
export function etcdTranslator(
  own: RawSettings,
  flags: Flags,
  environment: Environment,
  readFile: (path: Value) => Given,
): (owner: Owner, alias?: string, discovered?: readonly string[]) => Translated {
  const [ofVariables, ofFlags] = [etcdVariables(environment), etcdFlags(flags)];
  const direct: Given = new Map([...ofVariables, ...ofFlags]);
  const address = OWN_ADDRESSES.find((name) => own.has(name));
  if (address !== undefined || direct.size === 0) {
    return () => untranslated(new Translation(direct, own), address);
  }
  const path = direct.get("config-file");
  const file: Given = path?.text ? readFile(path) : new Map();
  const isFileFirst = !own.has("data_dir") && beatsVariables(file, direct);
  const beaten = [...direct.values()].filter(({ name, origin }) => isFileFirst && origin.layer === "environment" && file.has(name));
  const stronger: Given = new Map([...direct].filter(([, value]) => !beaten.includes(value)));
  const overridden = [...file].flatMap(([name, value]) => ((stronger.get(name) ?? value).text === value.text ? [] : [value]));
  checkContradictions(file, stronger, own);
  checkContradictions(new Map([...ofVariables].filter(([, value]) => !beaten.includes(value))), ofFlags, own);
  const given = withFreePorts(mergeGiven(file, stronger));
  return (owner, alias, discovered = []) => {
    const to = new Translation(withDiscovered(given, discovered), own);
    to.ignore(overridden, "because flags and variables override the file, unlike in etcd");
    to.ignore(beaten, "as by etcd, because the data is where the file says");
    checkAll([
      () => applyRules(to),
      () => applyDefaults(to),
      () => translateCompaction(to),
      () => translateUsers(to),
      () => translateLog(to),
      () => translateSlowCalls(to),
      () => translateHostWhitelist(to),
      () => translateCors(to),
      () => translateClientUrls(to),
      () => translateMetricsUrls(to),
      () => translatePeerUrls(to, owner, alias),
      () => showSettings({ layers: [to.settings], workingDir: "" }), // so that wrong numbers are named in the same error
    ]);
    return { ...to, discovery: discoveryOf(given) };
  };
}

function untranslated(to: Translation, address: string | undefined): Translated {
  const foreign = [...to.given.values()].filter(({ origin }) => !SETTINGS.some((setting) => flagOf(setting) === origin.where));
  const flag = foreign.find(({ origin }) => origin.layer === "flag");
  if (flag !== undefined) {
    throw new SettingError(
      `${flag.origin.where} is a flag of etcd, and cannot be combined with ${address}`,
      "etcd's flags for all addresses (join is --initial-cluster-state existing), or only Synod's settings; docs/etcd/flags.md lists the pairs",
    );
  }
  const dropped = foreign.filter((value) => !asksNothing(value, to.settings));
  throwAll(
    dropped.map(
      (value) => new SettingError(`${value.origin.where} is a variable of etcd, and cannot be combined with ${address}`, remedyFor(value)),
    ),
  );
  to.ignore(foreign, `because ${address} is set`);
  return { ...to, discovery: discoveryOf(new Map()), given: new Map() };
}

/** Whether the server does as the variable says anyway, or would never. The image's command `etcd` sets ETCD_NAME=default. */
function asksNothing({ name, text, rule }: Value & EtcdFlag, own: RawSettings): boolean {
  if (rule.kind === "mapped") {
    const isSetAlike = rule.settings.every((setting) => String(own.get(setting)?.[0]?.value) === text);
    return isSetAlike || (name === "name" && text === "default");
  }
  return rule.kind === "ignored" || (rule.kind === "refused" && rule.isMet(text));
}

function remedyFor({ rule }: EtcdFlag): string {
  const setting = rule.kind === "mapped" ? settingNamed(rule.settings.join()) : undefined;
  return correctionTo(setting === undefined ? "the setting that docs/etcd/flags.md gives" : variableOf(setting));
}

function applyRules(to: Translation): void {
  const ignored = new Map<string, Value[]>();
  for (const { text, origin, rule } of to.given.values()) {
    if (rule.kind === "mapped") {
      const converted = rule.convert(text);
      for (const setting of rule.settings) {
        if (converted !== undefined) {
          setNearest(to, setting, { text: converted, origin });
        }
      }
    } else if (rule.kind === "refused" && rule.by === "new" && !rule.isMet(text)) {
      to.ignore([{ text, origin }], `but refused by a server without data, because ${rule.reason}`);
    } else if (rule.kind === "ignored" && rule.isMet?.(text) !== true) {
      const { reason = "Synod has no such setting (docs/etcd/flags.md)" } = rule;
      ignored.getOrInsert(reason, []).push({ text, origin });
    }
  }
  for (const [reason, values] of ignored) {
    to.ignore(values, `because ${reason}`);
  }
  throwAll(refusalsOf(to.given, "all"));
}

/** Lets a note name one item of a list. */
function asItem({ text, origin }: Value): Value {
  return { text, origin: { ...origin, where: `${text} (${origin.where})` } };
}

/** With `*`, any website that an operator visits could read and write the store. */
function translateCors(to: Translation): void {
  const items = itemsOf(to.given.get("cors"));
  const named = items.filter(({ text }) => webOriginOf(text) !== undefined);
  to.set("allowed_origins", ...named);
  to.ignore(
    items.filter((item) => !named.includes(item)).map(asItem),
    "because each website that may call must be named, as in https://app.example.org",
  );
}

/** `*` lifts the restriction of programs. It opens nothing to browsers, which Synod always guards against DNS rebinding. */
function translateHostWhitelist(to: Translation): void {
  const list = to.given.get("host-whitelist");
  const items = itemsOf(list);
  const hosts = items.filter(({ text }) => /^[^*/]+$/.test(text));
  to.ignore(items.filter((item) => item.text !== "*" && !hosts.includes(item)).map(asItem), "as by etcd, because no host has such a name");
  to.set("allowed_hosts", ...hosts);
  if (list !== undefined && !items.some(({ text }) => text === "*")) {
    to.set("strict_hosts", { ...list, text: "true" });
  }
}

/** Synod has one threshold, which becomes the lower of etcd's two. As in etcd, 0 keeps the default. */
function translateSlowCalls(to: Translation): void {
  const given = ["warning-apply-duration", "warning-unary-request-duration"].flatMap((flag) => to.given.get(flag) ?? []);
  const msOf = ({ text }: Value): number | undefined => parseDuration(text, { bareIsMs: true });
  const [lowest] = given.filter(msOf).sort((one, other) => Number(msOf(one)) - Number(msOf(other)));
  to.ignore(
    given.filter((value) => msOf(value) === undefined),
    "because a duration such as 100ms is expected",
  );
  if (lowest !== undefined) {
    setNearest(to, "slow_call_ms", lowest);
  }
}

function applyDefaults(to: Translation): void {
  to.set("name", { text: "default", origin: ETCD_DEFAULT });
  to.set("data_dir", { text: `${to.settings.get("name")?.[0]?.value}.etcd`, origin: ETCD_DEFAULT });
  to.set("data_layout", { text: "member", origin: ETCD_DEFAULT });
  to.set("admin_from", { text: "certificate", origin: ETCD_DEFAULT });
  // An operator who has tuned the shrinking of the quorum relies on it.
  if (!to.settings.has("min_voters") && !to.settings.has("remove_after_ms")) {
    to.set("quorum", { text: "majority", origin: ETCD_DEFAULT });
  }
}

/** A periodic retention without a unit counts hours, and 0 turns compaction by age off. etcd then keeps all history. */
function translateCompaction(to: Translation): void {
  const mode = to.valueOr("auto-compaction-mode", "periodic");
  const retention = to.valueOr("auto-compaction-retention", "0");
  if (mode.text === "revision") {
    to.set("history_max_revisions", ...(/^\d+$/.test(retention.text) ? [retention] : []));
    to.ignore(/^\d+$/.test(retention.text) ? [] : [retention], "because the mode revision takes a number of revisions");
  } else if (mode.text !== "periodic") {
    throw new SettingError(`${mode.origin.where} is '${mode.text}'; expected periodic or revision`, `${mode.origin.prefix}periodic`);
  } else if (parseDuration(retention.text) !== 0) {
    to.set("history_max_age_ms", { ...retention, text: retention.text.replace(/^[\d.]+$/, "$&h") });
  }
  if (!to.settings.has("history_max_bytes")) {
    to.set("history_max_age_ms", { text: `${LIMITS.historyMaxAgeMs.max}ms`, origin: ETCD_DEFAULT });
  }
}
