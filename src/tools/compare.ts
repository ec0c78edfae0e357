/** `compare`: whether two stores hold the same. It reads page by page, so the size of a store does not matter. It must never write to one. */

import { counted } from "../base/quantities.ts";
import { contrast, differenceOf, paired } from "../mirror/differences.ts";
import { type Inventory, loadInventory, revisionOf, saveInventory, takeInventory } from "../mirror/inventory.ts";
import { badArgument, EXIT } from "../terminal/errors.ts";
import { isSet, textFlag } from "../terminal/flags.ts";
import { note, print } from "../terminal/output/print.ts";
import { printable, textOf } from "../terminal/output/text.ts";
import { interruption } from "../terminal/signals.ts";
import type { Command, StoreJob } from "./frame/command.ts";
import { DESTINATION_FLAGS, destinationOf } from "./frame/destination.ts";

const DIFFERENCES_SHOWN = 100;

const NOTES = `
It compares each key's value, revisions, version and lease; without --prefix also the store's revision and its leases.
Earlier versions of keys, users and roles are not compared. A saved file has the keys, and hashes of the values.
Exit status: 0 identical, 1 different or a request failed.

  synod compare db2:2379           two stores that run
  synod compare --save before      a store before a move,
  synod compare --file before      and the one after it

A restore raises the store's revision, so add --values-only after one.`;

/** In its output, "here" is the store of --endpoints. */
export const compare: Command = {
  name: "compare",
  needs: "store",
  summary: "verify that another store, or this one earlier, holds the same keys and leases",
  args: { "[destination]": "host:port of the other store's servers, separated by commas" },
  flags: {
    "--save <file>": "compare nothing, but save what --file needs",
    "--file <file>": "compare with the store that --save has described",
    "--prefix <prefix>": "only the keys that begin with this",
    "--values-only": "ignore revisions and leases, as after make-mirror or import",
    "--ignore-later": "read this store at the other's revision; leases that began or ended do not count",
    ...DESTINATION_FLAGS,
  },
  notes: NOTES,
  async run(job) {
    const { args, flags, caller } = job;
    const [save, file, prefix] = ["save", "file", "prefix"].map((name) => textFlag(flags, name));
    if ([args[0], save, file].filter((one) => one !== undefined).length !== 1) {
      throw badArgument("compare needs one of: the address of another store, --save and --file", "synod compare --help");
    }
    if (isSet(flags, "valuesOnly") && isSet(flags, "ignoreLater")) {
      throw badArgument("--ignore-later needs stores that share their revisions, and --values-only is for others", "one of them");
    }
    if (save !== undefined) {
      const inventory = await takeInventory(caller, prefix ?? "", await revisionOf(caller, prefix ?? ""));
      const keys = await saveInventory(inventory, save, interruption());
      await print([`Saved ${summaryOf(inventory, keys, Object.keys(inventory.leases).length)} to ${save}`]);
      return EXIT.ok;
    }
    if (file !== undefined) {
      const saved = await loadInventory(file);
      if (prefix !== undefined && prefix !== saved.prefix) {
        throw badArgument(`${file} was saved with another --prefix`, "the same without --prefix");
      }
      return await compareWith(job, saved, `in ${file}`);
    }
    const other = await destinationOf(job);
    return await compareWith(job, await takeInventory(other, prefix ?? "", await revisionOf(other, prefix ?? "")), `at ${args[0]}`);
  },
};

/** `where` ends a clause about the other store, as "here" does for this one. */
export async function compareWith({ caller, flags }: Pick<StoreJob, "caller" | "flags">, there: Inventory, where: string): Promise<number> {
  const [isValuesOnly, ignoresLater] = [isSet(flags, "valuesOnly"), isSet(flags, "ignoreLater")];
  const newest = await revisionOf(caller, there.prefix);
  const here = await takeInventory(caller, there.prefix, ignoresLater ? Math.min(newest, there.revision) : newest);
  let [keys, differences] = [0, 0];
  const report = async (what: string, text: string | undefined): Promise<void> => {
    if (text !== undefined && ++differences <= DIFFERENCES_SHOWN) {
      await print([`${what}: ${text}`]);
    }
  };
  if (!isValuesOnly && there.prefix === "") {
    await report("the store", contrast("revision", here.revision, there.revision, where));
  }
  for await (const [key, ours, theirs] of paired(here.items, there.items)) {
    keys++;
    const text = ours && theirs ? differenceOf(ours, theirs, isValuesOnly, where) : `only ${ours ? "here" : where}`;
    await report(text === undefined ? "" : `key ${printable(textOf(Buffer.from(key, "latin1")))}`, text);
  }
  let [leases, ignored] = [0, 0];
  for (const id of isValuesOnly ? [] : Object.keys({ ...here.leases, ...there.leases })) {
    const [ours, theirs] = [here.leases[id], there.leases[id]];
    if (ours && theirs) {
      leases++;
      await report(`lease ${id}`, contrast("TTL", ours, theirs, where));
    } else if (ignoresLater) {
      ignored++;
    } else {
      await report(`lease ${id}`, `only ${ours ? "here" : where}`);
    }
  }
  if (newest > here.revision || ignored > 0) {
    note(`Not compared: ${counted(newest - here.revision, "later revision")}, and ${counted(ignored, "lease")} that began or ended.`);
  }
  const shown = differences > DIFFERENCES_SHOWN ? `; the first ${DIFFERENCES_SHOWN} are shown` : "";
  const same = isValuesOnly ? `the values of ${counted(keys, "key")}` : summaryOf(there, keys, leases);
  await print([
    differences === 0 ? `Identical: ${same}` : `NOT identical: ${counted(differences, "difference")} in ${counted(keys, "key")}${shown}`,
  ]);
  return differences === 0 ? EXIT.ok : EXIT.error;
}

function summaryOf({ prefix, revision }: Inventory, keys: number, leases: number): string {
  return `${counted(keys, "key")}${prefix === "" ? ` and ${counted(leases, "lease")}` : ""} at revision ${revision}`;
}
