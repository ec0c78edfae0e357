/** Commands that single draws would hardly ever put together. They take a store above the sizes at which its shortcuts begin, and back. */
import { EMPTY_BYTES } from "../../../../base/bytes.ts";
import { nextChance, nextInt } from "../../../../base/prng.ts";
import { type Permission, ROOT } from "../../auth/model.ts";
import { QUOTA_BYTES_DEFAULT, REPLY_BYTES_MAX, SNAPSHOT_CHUNK_BYTES } from "../../limits.ts";
import { leaseId, NO_LEASE, OPEN_END, type Operation, type TxnOperation } from "../../model.ts";
import type { Command } from "../../operations/command.ts";
import { COPIES_MAX } from "../../operations/reply-pairs.ts";
import { bytes } from "../kit.ts";
import { addUser, settingUp } from "../users.ts";
import { COMMANDS, type Draw } from "./commands.ts";
import { maybe, pick, several } from "./draw.ts";
import {
  type Aim,
  ALL_KEYS,
  AMPLE_QUOTA_BYTES,
  allOf,
  drawDelete,
  drawLease,
  drawNumber,
  drawPut,
  drawRange,
  drawRevision,
  drawValue,
  FOLDERS,
  type Folder,
  HOT_KEYS,
  hotKeysAfter,
  keyOf,
} from "./requests.ts";

/** A batch that a phase has for certain. It comes from the operator, unless it names a user. */
export type Chore = { readonly draw: (aim: Aim) => readonly Command[]; readonly user?: string; readonly followsAtOnce?: boolean };

const txnOf = (success: readonly Operation[]): TxnOperation => ({ kind: "txn", compares: [], success, failure: [] });

/** Fills a part of a folder in one transaction or put by put. The order decides how full the leaves of the index get. */
export function fill(aim: Aim, from: number, end: number): Command[] {
  const { prng, folder } = aim;
  const lease = nextChance(prng, 0.4) ? drawLease(aim) : NO_LEASE;
  const values = several(prng, 3, 3, () => drawValue(aim).subarray(0, 40));
  const puts = Array.from({ length: end - from }, (_, at) => {
    return { kind: "put", key: keyOf(folder, from + at), value: pick(prng, values), lease } as const;
  });
  const evenFirst = [0, 1].flatMap((rest) => puts.filter((_, at) => at % 2 === rest));
  const ordered = pick(prng, [puts, puts.toReversed(), evenFirst]);
  return [{ kind: "grantLease", lease, ttlSeconds: 600 }, ...(nextChance(prng, 0.25) ? ordered : [txnOf(ordered)])];
}

/** Deletes a part of a folder, or all but a few of its keys. Those keep pages, leaves and the end of each table in use. */
export function thin({ prng, folder, store }: Aim, from: number, end: number): Command[] {
  const stride = pick(prng, [10, 50, end - from]);
  const deletes = Array.from({ length: Math.ceil((end - from) / stride) }, (_, at) => {
    const first = from + at * stride;
    return { kind: "deleteRange", key: keyOf(folder, first + nextInt(prng, 0, 2)), rangeEnd: keyOf(folder, first + stride) } as const;
  });
  // Half of the compactions end just before the deletion, and so drop what it has deleted.
  return [txnOf(deletes), ...several(prng, 0, 1, () => ({ kind: "compact", revision: store.revision + nextInt(prng, 0, 2) }) as const)];
}

export const compact = ({ store }: Aim): Command[] => [{ kind: "compact", revision: store.revision }];

export function empty({ store }: Aim): Command[] {
  return [
    { kind: "deleteRange", ...ALL_KEYS },
    { kind: "compact", revision: store.revision + 1 },
  ];
}

/** Puts keys again while their compacted deletions are being freed. */
export function refill(): Chore[] {
  const putAll = (aim: Aim): Command =>
    txnOf(Array.from({ length: HOT_KEYS }, (_, at) => ({ kind: "put", key: keyOf(aim.folder, at), value: drawValue(aim) })));
  return [
    { draw: (aim) => [...compact(aim), putAll(aim)] },
    {
      draw: (aim) => [{ kind: "deleteRange", ...allOf(aim.folder) }, { kind: "compact", revision: aim.store.revision + 1 }, putAll(aim)],
      followsAtOnce: true,
    },
  ];
}

/** Ends whatever refuses all writes. */
export function unblock({ store }: Aim): Command[] {
  const { alarms, isFenced, quotaBytes } = store.stats();
  return [
    ...alarms.map((member) => ({ kind: "setAlarm", member, isRaised: false }) as const),
    ...(isFenced ? [{ kind: "setFence", isRaised: false } as const] : []),
    ...(quotaBytes < QUOTA_BYTES_DEFAULT ? [{ kind: "setQuota", bytes: QUOTA_BYTES_DEFAULT } as const] : []),
  ];
}

/** Raises each tight quota of a prefix, which goes on counting. A chore that it refused would leave the store small. */
export function loosenQuotas({ store }: Aim): Command[] {
  const tight = store.quotas.all.filter(({ limitBytes }) => limitBytes < AMPLE_QUOTA_BYTES);
  return tight.map(({ prefix }) => ({ kind: "setPrefixQuota", prefix, limitBytes: AMPLE_QUOTA_BYTES }));
}

/** Gives two users a folder each, and one both. The first tries to enable them come too early. */
function enableUsers(): Command[] {
  const rightTo = (folder: Folder): Permission => ({ type: "readwrite", ...allOf(folder) });
  const [a, b] = [rightTo(FOLDERS[0]), rightTo(FOLDERS[1])];
  const changes = [{ kind: "enable" }, addUser(ROOT), { kind: "enable" }, ...settingUp({ ann: [a], bö: [b], cy: [a, b] })] as const;
  return changes.map((change) => ({ kind: "auth", change }));
}

/** Enables users. Ann passes the check of a crowded lease, which must not count for another user, another key or fewer rights. */
export function usersOnALease(): Chore[] {
  const [a, b] = FOLDERS;
  const lease = leaseId(1n);
  // Both branches are checked. A put that ran would add a key, and the next check would look at that in any case.
  const putIn = (folder: Folder) => (): Command[] => [
    { ...txnOf([]), failure: [{ kind: "put", key: keyOf(folder, 0), value: EMPTY_BYTES, lease }] },
  ];
  const crowd = Array.from({ length: 20 }, (_, at) => ({ kind: "put", key: keyOf(a, at), value: EMPTY_BYTES, lease }) as const);
  const revoke = { kind: "revokeLease", lease } as const;
  const steps: Chore[] = [
    { user: "ann", draw: putIn(a) },
    { user: "bö", draw: putIn(b) },
    {
      draw: () => [
        txnOf([
          { kind: "deleteRange", key: keyOf(a, 1) },
          { kind: "put", key: keyOf(b, 0), value: EMPTY_BYTES, lease },
        ]),
      ],
    },
    { user: "ann", draw: putIn(a) },
    { draw: () => [{ kind: "deleteRange", key: keyOf(b, 0) }] },
    { user: "ann", draw: putIn(a) },
    { draw: () => [{ kind: "auth", change: { kind: "revokePermission", role: "ann", ...allOf(a) } }] },
    { user: "ann", draw: () => [revoke] },
    { draw: () => [revoke, ...enableUsers()] },
  ];
  return [
    { draw: () => [...enableUsers(), { kind: "grantLease", lease, ttlSeconds: 60 }, ...crowd] },
    ...steps.map((step) => ({ ...step, followsAtOnce: true })),
  ];
}

/** The pages of a list of the hot keys. Each may find its count remembered. Writes come before and after some, in their transactions. */
function listInPages(aim: Aim): Command[] {
  const { prng, folder } = aim;
  const options = { kind: "range", limit: nextInt(prng, 1, 3), ...maybe(prng, 0.3, { revision: drawRevision(aim) }) } as const;
  const isBackwards = nextChance(prng, 0.3);
  const write = (): Operation => ({ kind: "deleteRange", key: keyOf(folder, nextInt(prng, 0, HOT_KEYS)) });
  return several(prng, 1, 3, (page) => {
    const range = { ...options, ...hotKeysAfter(folder, page * options.limit, isBackwards) };
    return txnOf(pick(prng, [[range], [range, write()], [write(), range, write()]]));
  });
}

/** The quota refuses a write, and then room is made. */
function meetQuota(aim: Aim): Command[] {
  const key = keyOf(aim.folder, drawNumber(aim));
  return [
    { kind: "setQuota", bytes: aim.store.liveBytes + 300 },
    { kind: "put", key, value: new Uint8Array(600) },
    ...several(aim.prng, 0, 4, () => pick(aim.prng, [drawPut, drawDelete, drawDelete])(aim)),
    { kind: "put", key, value: EMPTY_BYTES },
  ];
}

/** Deletes keys and puts one of them again, so that it is written twice at one revision. If that put needs the key, all is taken back. */
function deleteAndPut(aim: Aim): Command[] {
  const { prng, size } = aim;
  const folder = FOLDERS[2];
  const key = keyOf(folder, size + nextInt(prng, 0, 3));
  const from = nextChance(prng, aim.wideChance) ? drawNumber(aim) : size - nextInt(prng, 0, 10);
  const isUndone = from < size - 10 || nextChance(prng, 0.5);
  const last = { kind: "put", key, value: EMPTY_BYTES, ignoreValue: isUndone } as const;
  const before = several(prng, 0, 3, () => (nextChance(prng, 0.7) ? drawPut(aim) : drawRange(aim)));
  return [
    { kind: "put", key, value: drawValue(aim) },
    txnOf([...before, { kind: "deleteRange", key: keyOf(folder, from), rangeEnd: OPEN_END }, last]),
  ];
}

/** Puts keys on one lease. From a certain number on, the check of a user's rights to them is remembered. */
function crowdLease(aim: Aim): Command[] {
  const lease = drawLease(aim);
  const puts = several(
    aim.prng,
    10,
    30,
    () => ({ kind: "put", key: keyOf(aim.folder, drawNumber(aim)), value: EMPTY_BYTES, lease }) as const,
  );
  return [{ kind: "grantLease", lease, ttlSeconds: 600 }, ...puts];
}

/** A value that no chunk of a snapshot holds, and a reply that no session keeps. A store with little memory does not even finish it. */
export function overflow(aim: Aim): Command[] {
  const key = bytes(`${aim.folder}large`);
  const value = new Uint8Array(SNAPSHOT_CHUNK_BYTES + nextInt(aim.prng, 0, 100)).fill(nextInt(aim.prng, 0, 256));
  const reads = Array.from({ length: REPLY_BYTES_MAX / SNAPSHOT_CHUNK_BYTES + 1 }, () => ({ kind: "range", key }) as const);
  const list = { kind: "range", ...ALL_KEYS, limit: 2 * COPIES_MAX } as const;
  return [
    { kind: "put", key, value },
    txnOf([
      { kind: "deleteRange", key: keyOf(aim.folder, 0) },
      ...reads,
      list,
      list,
      list,
      { kind: "put", key: keyOf(aim.folder, aim.size), value: EMPTY_BYTES },
    ]),
    { kind: "deleteRange", key },
  ];
}

/** A reply with more pairs than are copied. A session keeps it as bytes. */
export function readMany(aim: Aim): Command[] {
  return [txnOf([{ kind: "range", ...ALL_KEYS, limit: COPIES_MAX + nextInt(aim.prng, 0, 300) }])];
}

/** Too much for the oldest level. */
export function exceedOldLimits(aim: Aim): Command[] {
  const key = new Uint8Array(64 * 1024 + 1).fill(0x64);
  const ranges = Array.from({ length: 129 }, () => ({ kind: "range", key: keyOf(aim.folder, 0) }) as const);
  return [{ kind: "put", key, value: EMPTY_BYTES }, { kind: "deleteRange", key }, txnOf(ranges)];
}

export const SCRIPTS: readonly Draw<readonly Command[]>[] = [
  { weight: 3, draw: listInPages },
  { weight: 2, draw: deleteAndPut },
  { weight: 1, draw: crowdLease },
  { weight: 0.5, draw: meetQuota },
  { ...COMMANDS.setAlarm, draw: (aim) => several(aim.prng, 2, 5, () => COMMANDS.setAlarm.draw(aim)) },
];
