/** How to draw each kind of command. A new kind of command, or of change to the users, does not compile until it has its entry here. */
import { concatBytes, EMPTY_BYTES } from "../../../../base/bytes.ts";
import { nextChance, nextInt } from "../../../../base/prng.ts";
import { type AuthChange, type Caller, type Permission, ROOT } from "../../auth/model.ts";
import { LEASE_TTL_SECONDS_MAX, PREFIX_BYTES_MAX, SESSION_SECRET_BYTES } from "../../limits.ts";
import { type SessionId, sessionId } from "../../model.ts";
import type { SlotRules } from "../../old-rules.ts";
import { type Command, SKIP_REVISIONS_MAX } from "../../operations/command.ts";
import { randomKey } from "../generate.ts";
import { bytes } from "../kit.ts";
import { maybe, pick, pickWeighted, several } from "./draw.ts";
import {
  type Aim,
  AMPLE_QUOTA_BYTES,
  allOf,
  drawDelete,
  drawKeys,
  drawLease,
  drawPut,
  drawRange,
  drawRevision,
  drawTxn,
} from "./requests.ts";

export type CommandAim = Aim & { readonly sessions: readonly SessionId[] };

export type Draw<Drawn> = {
  readonly weight: number;
  /** Whether a slot with these rules may hold it. Without this, every slot may. */
  readonly isKnown?: (rules: SlotRules) => boolean;
  readonly draw: (aim: CommandAim) => Drawn;
};

type DrawsOf<Union extends { readonly kind: string }> = { readonly [Kind in Union["kind"]]: Draw<Extract<Union, { kind: Kind }>> };

const drawName = ({ prng }: Aim): string => pick(prng, [ROOT, "ann", "ann", "bö", "bö", "cy", "cy", ""]);
const drawRole = ({ prng }: Aim): string => pick(prng, [ROOT, "ann", "ann", "bö", "bö", "cy", "cy", ""]);
const drawDigest = ({ prng }: Aim): string => `token ${nextInt(prng, 0, 12)}`;
const drawDigests = (aim: Aim): string[] => several(aim.prng, 0, 4, () => drawDigest(aim));

function drawPermission(aim: Aim): Permission {
  const { key, rangeEnd = EMPTY_BYTES } = nextChance(aim.prng, 0.6) ? allOf(aim.folder) : drawKeys({ ...aim, wideChance: 0.5 });
  return { type: pick(aim.prng, ["read", "write", "readwrite", "readwrite"] as const), key, rangeEnd };
}

function drawLogin(aim: Aim): Extract<AuthChange, { kind: "login" }> {
  const { id, passwordRevision } = aim.store.auth.users.get(drawName(aim)) ?? { id: 99 as Caller, passwordRevision: 1 };
  return { kind: "login", user: id, passwordRevision: passwordRevision - Number(nextChance(aim.prng, 0.1)), digest: drawDigest(aim) };
}

function drawRevoke(aim: Aim): Extract<AuthChange, { kind: "revokePermission" }> {
  const role = drawRole(aim);
  const { key, rangeEnd } = pick(aim.prng, [...(aim.store.auth.roles.get(role)?.permissions ?? []), drawPermission(aim)]);
  return { kind: "revokePermission", role, key, rangeEnd };
}

export const CHANGES: DrawsOf<AuthChange> = {
  enable: { weight: 3, draw: () => ({ kind: "enable" }) },
  disable: { weight: 0.7, draw: () => ({ kind: "disable" }) },
  addUser: {
    weight: 2,
    draw: (aim) => ({ kind: "addUser", name: drawName(aim), passwordHash: bytes("hash"), noPassword: nextChance(aim.prng, 0.1) }),
  },
  deleteUser: { weight: 1, draw: (aim) => ({ kind: "deleteUser", name: drawName(aim) }) },
  changePassword: { weight: 1, draw: (aim) => ({ kind: "changePassword", name: drawName(aim), passwordHash: randomKey(aim.prng) }) },
  grantRole: { weight: 3, draw: (aim) => ({ kind: "grantRole", name: drawName(aim), role: drawRole(aim) }) },
  revokeRole: { weight: 3, draw: (aim) => ({ kind: "revokeRole", name: drawName(aim), role: drawRole(aim) }) },
  addRole: { weight: 2, draw: (aim) => ({ kind: "addRole", role: drawRole(aim) }) },
  deleteRole: { weight: 1, draw: (aim) => ({ kind: "deleteRole", role: drawRole(aim) }) },
  grantPermission: { weight: 4, draw: (aim) => ({ kind: "grantPermission", role: drawRole(aim), permission: drawPermission(aim) }) },
  revokePermission: { weight: 3, draw: drawRevoke },
  login: { weight: 6, draw: drawLogin },
  endTokens: { weight: 1, draw: (aim) => ({ kind: "endTokens", digests: drawDigests(aim) }) },
  renewTokens: { weight: 1, draw: (aim) => ({ kind: "renewTokens", digests: drawDigests(aim) }) },
};

function drawEnd(aim: Aim): Extract<Command, { kind: "endLease" }> {
  const { leases } = aim.store;
  const lease = drawLease(aim);
  const near = (right: number): number => Math.max(0, right - Number(nextChance(aim.prng, 0.2)));
  return { kind: "endLease", lease, grantSlot: near(leases.get(lease)?.grantSlot ?? 0), takeOvers: near(leases.takeOvers) };
}

function drawQuota({ prng, store }: Aim): Extract<Command, { kind: "setQuota" }> {
  const quota = nextChance(prng, 0.5) ? 2 ** 31 : Math.max(0, store.liveBytes + nextInt(prng, -200, 1000));
  return { kind: "setQuota", bytes: quota, ...maybe(prng, 0.2, { countsHistory: true } as const) };
}

/** Prefixes are nested, and limits are near the use. The next chore raises them, so that few writes are refused. */
function drawPrefixQuota(aim: Aim): Extract<Command, { kind: "setPrefixQuota" }> {
  const { prng, store } = aim;
  const key = concatBytes([drawPut(aim).key, randomKey(prng), bytes("/")]);
  const fresh = { prefix: key.slice(0, nextInt(prng, 1, Math.min(key.length, PREFIX_BYTES_MAX) + 1)), usedBytes: 0 };
  const isNew = store.quotas.all.length === 0 || nextChance(prng, 0.35);
  const { prefix, usedBytes } = isNew ? fresh : pick(prng, store.quotas.all);
  const limitBytes = nextChance(prng, 0.3) ? AMPLE_QUOTA_BYTES : Math.max(0, usedBytes + nextInt(prng, -200, 1000));
  return { kind: "setPrefixQuota", prefix, limitBytes: isNew || nextChance(prng, 0.5) ? limitBytes : undefined };
}

export const COMMANDS: DrawsOf<Command> = {
  put: { weight: 40, draw: drawPut },
  deleteRange: { weight: 6, draw: drawDelete },
  txn: { weight: 15, draw: (aim) => drawTxn(aim, [drawPut, drawPut, drawDelete, drawRange, drawRange]) },
  compact: { weight: 3, draw: (aim) => ({ kind: "compact", revision: drawRevision(aim) }) },
  registerSession: {
    weight: 3,
    draw: ({ prng }) => {
      const secret = nextChance(prng, 0.7) ? new Uint8Array(SESSION_SECRET_BYTES).fill(nextInt(prng, 0, 256)) : EMPTY_BYTES;
      return { kind: "registerSession", nonce: BigInt(nextInt(prng, 0, 1_000_000)) << 40n, secret };
    },
  },
  expireSessions: {
    weight: 0.5,
    draw: ({ prng, store }) => ({ kind: "expireSessions", usedBelowSlot: Math.max(0, store.appliedSlot - nextInt(prng, 0, 30)) }),
  },
  closeSession: { weight: 0.5, draw: ({ prng, sessions }) => ({ kind: "closeSession", session: pick(prng, [...sessions, sessionId(1)]) }) },
  setQuota: { weight: 0.7, draw: drawQuota },
  setPrefixQuota: { weight: 3, isKnown: (rules) => rules.hasPrefixQuotas, draw: drawPrefixQuota },
  setAlarm: {
    weight: 0.3,
    isKnown: (rules) => rules.hasAlarms,
    draw: ({ prng }) => ({ kind: "setAlarm", member: pick(prng, [0n, 7n, 2n ** 63n + 1n]), isRaised: nextChance(prng, 0.6) }),
  },
  setFence: {
    weight: 0.3,
    isKnown: (rules) => rules.hasFence,
    draw: ({ prng }) => ({ kind: "setFence", isRaised: nextChance(prng, 0.6) }),
  },
  skipRevisions: { weight: 0.2, draw: ({ prng }) => ({ kind: "skipRevisions", by: pick(prng, [1, 30, SKIP_REVISIONS_MAX]) }) },
  grantLease: {
    weight: 6,
    draw: (aim) => ({
      kind: "grantLease",
      lease: drawLease(aim),
      ttlSeconds: pick(aim.prng, [5, 60, 300, 3600, LEASE_TTL_SECONDS_MAX + 1]),
    }),
  },
  revokeLease: { weight: 1, draw: (aim) => ({ kind: "revokeLease", lease: drawLease(aim) }) },
  endLease: { weight: 1, draw: drawEnd },
  takeOverLeases: { weight: 0.5, draw: ({ prng }) => ({ kind: "takeOverLeases", office: BigInt(nextInt(prng, 1, 1000)) << 30n }) },
  beat: {
    weight: 2,
    isKnown: (rules) => rules.hasBeats,
    draw: ({ prng, store }) => ({ kind: "beat", number: store.leases.beats + pick(prng, [0, 1, 1, 1, 2]) }),
  },
  renewLease: { weight: 2, isKnown: (rules) => rules.hasBeats, draw: (aim) => ({ kind: "renewLease", lease: drawLease(aim) }) },
  auth: {
    weight: 8,
    isKnown: (rules) => rules.hasUsers,
    draw: (aim) => ({ kind: "auth", change: pickWeighted<Draw<AuthChange>>(aim.prng, Object.values(CHANGES)).draw(aim) }),
  },
};
