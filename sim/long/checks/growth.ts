/**
 * Nothing of a server grows for ever: neither its disk, nor any map, set or array that can be reached from it or its services. A new
 * collection needs no registration unless it is large. What only a closure or a WeakMap holds is not found.
 */
import { present } from "../../../src/base/assert.ts";
import { formatBytes } from "../../../src/base/quantities.ts";
import { TOKENS_A_USER_MAX, TOKENS_MAX } from "../../../src/core/kv/auth/model.ts";
import { SESSION_OUTSTANDING_MAX } from "../../../src/core/kv/limits.ts";
import { HAPPENINGS_MAX } from "../../../src/core/server/recording/happenings.ts";
import { BLOCK_BYTES } from "../../../src/core/storage/limits.ts";
import { DIRECTORY } from "../../cluster/machine.ts";
import { SimDisk } from "../../disk/sim-disk.ts";
import { SimFileSystem } from "../../disk/sim-file-system.ts";
import { Engine } from "../../engine/engine.ts";
import { Host } from "../../engine/host.ts";
import { Link } from "../../network/link.ts";
import { SimNetwork } from "../../network/sim-network.ts";
import type { Member, Stage } from "../stage.ts";

/** The walk ends where the simulated world begins. */
const WORLD = [Engine, Host, SimDisk, SimFileSystem, SimNetwork, Link];

/** The most entries of a collection that BOUNDS does not name. */
const ENTRIES_MAX = 128;

/** The slots in the log. The settings keep about 350; the rest is room for spare segments, and for the copy that a start makes. */
const SLOTS_MAX = 1000;

/** By class and field. */
const BOUNDS: Readonly<Record<string, number>> = {
  "AuthTable.tokensByDigest": TOKENS_MAX,
  "AuthTable.tokensByUser[]": TOKENS_A_USER_MAX,
  "Happenings.kept": HAPPENINGS_MAX,
  "LeaseClock.buckets": 256,
  "OwnSession.window": SESSION_OUTSTANDING_MAX,
  "Remembered.entries": 20_000,
  "Samples.kept": 1600,
  "Server.parts.replica.pingsSent": 610,
  "Server.parts.replica.prefix": SLOTS_MAX,
  "Session.replies": SESSION_OUTSTANDING_MAX,
  // One for each hour of a token's time, which is a third of the longest run at most.
  "TokenClock.marks": 3000,
};

/** A slot takes up to two blocks of the log. Less than a day's writes fit. */
const LOG_BYTES_MAX = SLOTS_MAX * 2 * BLOCK_BYTES;
/** A snapshot, the one before it, and what they take more than the data counts. */
const SNAPSHOTS_MAX = 3;

export function demandLevelDisk(stage: Stage, { index, name, server }: Member): void {
  const files = present(stage.cluster.machine(index).disk.copy().get(DIRECTORY), "a server has its directory");
  const diskBytes = [...files.values()].reduce((sum, file) => sum + file.length, 0);
  const { dataBytes } = server.store.stats();
  const most = LOG_BYTES_MAX + SNAPSHOTS_MAX * dataBytes;
  const flaw = (): string => `${name} has ${formatBytes(diskBytes)} on disk for ${formatBytes(dataBytes)} of data`;
  stage.demand("the disk levels off", diskBytes <= most, flaw);
}

export function demandLevelCollections(stage: Stage, { index, name, server }: Member): void {
  for (const [collection, size] of largestCollections({ server, services: stage.cluster.machine(index).port?.services })) {
    const most = BOUNDS[collection] ?? ENTRIES_MAX;
    stage.demand("collections level off", size <= most, () => `${collection} of ${name} has ${size} entries, and may have ${most}`);
  }
}

/** The largest size under each name. A collection is named after the nearest class that holds it, and the fields from there. */
function largestCollections(root: object): ReadonlyMap<string, number> {
  const sizes = new Map<string, number>();
  const names = new Map<object, string>([[root, ""]]);
  const reach = (value: unknown, name: string): void => {
    const isObject = typeof value === "object" && value !== null && !ArrayBuffer.isView(value);
    if (isObject && !names.has(value) && !WORLD.some((part) => value instanceof part)) {
      names.set(value, name);
    }
  };
  // The loop also visits what it adds.
  for (const [object, name] of names) {
    if (object instanceof Map || object instanceof Set || Array.isArray(object)) {
      const items: unknown[] = [...object.values()];
      sizes.set(name, Math.max(sizes.get(name) ?? 0, items.length));
      for (const item of object instanceof Map ? [...object.keys(), ...items] : items) {
        reach(item, `${name}[]`);
      }
    } else {
      const owner = classOf(object) ?? name;
      for (const [field, value] of Object.entries(object)) {
        reach(value, `${owner}.${field}`);
      }
    }
  }
  return sizes;
}

/** Undefined for a plain object. A bundler may have added an underscore or a number to the name. */
function classOf({ constructor: made }: object): string | undefined {
  return made === Object ? undefined : made?.name.replace(/^_|\d+$/g, "");
}
