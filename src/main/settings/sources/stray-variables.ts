/** Judges the variables that begin with SYNOD_ or ETCD_, and are no setting. It must never repeat a value, which may be a password. */
import type { Environment } from "../../../terminal/flags.ts";
import { type RawSettings, SettingError, throwAll } from "../raw-settings.ts";
import { SETTINGS, variableOf } from "../settings.ts";
import { ETCD_FLAGS, spellingsOf } from "./etcd/flags.ts";
import { variableOf as etcdVariableOf, type Given } from "./etcd/given.ts";
import { correctionTo, resembled } from "./misspelling.ts";
import { isOfKubernetes } from "./service-variables.ts";

/** Also with two letters swapped. Other near prefixes belong to others: ETCD1_NAME, SYNO_PASSWORD. */
const PREFIX = /^(SYNOD|SNYOD|SYOND|SYNDO|ETCD|ECTD|ETDC)_/;
const OF_PASSWORD = ["ETCD_ROOT_PASSWORD", "ETCD_ROOT_PASSWORD_FILE"];
const OF_SYNOD = [...SETTINGS.map(variableOf), "SYNOD_CONFIG", "SYNOD_SECRET", "SYNOD_ROOT_PASSWORD"];
const OF_ETCD = [...ETCD_FLAGS.flatMap(spellingsOf).map(etcdVariableOf), ...OF_PASSWORD];
/** Nothing is lost with a misspelling of these. */
const WITHOUT_EFFECT = ETCD_FLAGS.filter(({ rule }) => rule.kind === "ignored")
  .flatMap(spellingsOf)
  .map(etcdVariableOf);
const OF_COMMANDS = /^SYNOD_(ENDPOINTS|(COMMAND|DIAL)_TIMEOUT|HISTORY|S3_\w+|UP)$/;
/** They resemble settings, but belong to a script that numbers its servers. */
const NUMBERED = /_\d+$/;

/** The settings that are in effect, by Synod's names and by etcd's, and the file of Synod's settings. */
type InEffect = { readonly settings: RawSettings; readonly given: Given; readonly file: string | undefined };

/** Throws `SettingError` for those that resemble a setting. Returns a note for the log that names the others. */
export function checkStrayVariables(environment: Environment, inEffect: InEffect): readonly string[] {
  const isKnown = (name: string): boolean => OF_SYNOD.includes(name) || OF_ETCD.includes(name) || OF_COMMANDS.test(name);
  const stray = Object.entries(environment).filter(
    ([name, text]) => text && PREFIX.test(name) && !isKnown(name) && !isOfKubernetes(name, text),
  );
  const values = valuesOf(environment, inEffect);
  const errors = stray.flatMap(([name, text]) => {
    const meant = NUMBERED.test(name) ? undefined : meantBy(name);
    // A script may pass its own variable on, as in `--data-dir $ETCD_DATADIR`.
    return meant === undefined || WITHOUT_EFFECT.includes(meant) || values.get(meant) === text
      ? []
      : new SettingError(`the variable ${name} is no setting, but resembles ${meant}`, correctionTo(meant));
  });
  throwAll(errors);
  return stray.length === 0 ? [] : [`Ignored, because no setting has such a name: ${stray.map(([name]) => name).join(", ")}.`];
}

/** Clients of etcd have variables such as ETCD_CERT and ETCD_KEY, so only a SYNOD_ variable is compared with all settings. */
function meantBy(name: string): string | undefined {
  if (name.startsWith("E")) {
    return resembledIn([...OF_ETCD, "SYNOD_OPEN_TO_ALL"], name);
  }
  const withOtherEnding = [name.replace(/_PATH$/, "_FILE"), name.replace(/_(FILE|PATH)$/, ""), `${name}_MS`, `${name}_BYTES`];
  return withOtherEnding.find((one) => OF_SYNOD.includes(one)) ?? resembledIn(OF_SYNOD, name) ?? resembledIn(OF_ETCD, name);
}

/** The prefix does not count, or all short names would be alike. */
function resembledIn(variables: readonly string[], name: string): string | undefined {
  const stems = variables.map((variable) => variable.replace(PREFIX, ""));
  return variables[stems.indexOf(resembled(name.replace(PREFIX, ""), stems) ?? "")];
}

/** The values in effect, by their variables. */
function valuesOf(environment: Environment, { settings, given, file }: InEffect): ReadonlyMap<string, string | undefined> {
  const values = new Map(Object.entries({ ...environment, SYNOD_CONFIG: file }));
  for (const setting of SETTINGS) {
    const texts = settings.get(setting.name)?.map(({ value }) => value);
    values.set(variableOf(setting), texts?.join());
  }
  for (const [flag, { text }] of given) {
    values.set(etcdVariableOf(flag), text);
  }
  return values;
}
