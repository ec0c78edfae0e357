/** `lease`, with etcdctl's output. It must never let a lease end because one server is gone. */
import { chain } from "../base/iterables.ts";
import type { Caller } from "../client/calls/caller.ts";
import { isPassing } from "../client/checks.ts";
import { StoreError } from "../client/error.ts";
import { backOff, keepAlive, waitFor } from "../client/waiting.ts";
import { Lease } from "../client/wire/etcd.ts";
import { outageText } from "../connect/failures.ts";
import { leaseKeys } from "../connect/wire.ts";
import { CliError, EXIT } from "../terminal/errors.ts";
import { isSet, textFlag, wholeNumber } from "../terminal/flags.ts";
import { DRY_RUN_FLAG, showDryRun } from "../terminal/output/change.ts";
import { fieldLines, goJson, goMessage, headerLines, JsonList } from "../terminal/output/go.ts";
import { Piece } from "../terminal/output/piece.ts";
import { note, print } from "../terminal/output/print.ts";
import { textOf } from "../terminal/output/text.ts";
import type { Command, Group } from "./frame/command.ts";
import { leaseOf } from "./keys/requests.ts";

const formats = ["simple", "json", "fields"];
const ID = { "<id>": "the lease, in hexadecimal" };
/** A lease is renewed after this share of its time to live. */
const RENEW_SHARE = 1 / 3;

const grant: Command = {
  name: "grant",
  needs: "store",
  summary: "create a lease",
  args: { "<ttl>": "its time to live, in seconds" },
  formats,
  async run({ args: [text = ""], caller, show }) {
    const { header, id, ttl } = await caller.write(Lease.grant, { ttl: wholeNumber(text, "the ttl", "synod lease grant 60") });
    await show({
      simple: () => [`lease ${nameOf(id)} granted with TTL(${ttl}s)`],
      json: () => ({ ...goMessage(header), ID: id, TTL: ttl, Error: "" }),
      fields: () => headerLines(header, { ID: id, TTL: ttl }),
    });
  },
};

const revoke: Command = {
  name: "revoke",
  needs: "store",
  summary: "end a lease and delete its keys",
  args: ID,
  flags: DRY_RUN_FLAG,
  formats,
  async run({ args, flags, caller, show }) {
    const id = leaseOf(args[0]);
    if (isSet(flags, "dryRun")) {
      const { keys } = await caller.read(leaseKeys, { id, keys: true });
      return await showDryRun(Iterator.from(keys).map((key) => ({ key: textOf(key) })));
    }
    const { header } = await caller.write(Lease.revoke, { id });
    await show({ simple: () => [`lease ${nameOf(id)} revoked`], json: () => goMessage({ header }), fields: () => headerLines(header) });
  },
};

const timeToLive: Command = {
  name: "timetolive",
  needs: "store",
  summary: "show the time that a lease has left",
  isPatient: true,
  args: ID,
  flags: { "--keys": "show its keys, too" },
  formats,
  async run({ args, flags, caller, show }) {
    const id = leaseOf(args[0]);
    const { header, ttl, grantedTtl, keys } = await caller.read(leaseKeys, { id, keys: isSet(flags, "keys") });
    const line = new Piece();
    const hasExpired = ttl < 0 && grantedTtl === 0;
    line.add(`lease ${nameOf(id)} ${hasExpired ? "already expired" : `granted with TTL(${grantedTtl}s), remaining(${ttl}s)`}`);
    const keyList = keys.runs.length === 0 ? null : new JsonList(keys, goJson);
    await show({
      simple: () => [isSet(flags, "keys") && !hasExpired ? withKeys(line, keys) : line.take()],
      json: () => ({ ...goMessage(header), id, ttl, "granted-ttl": grantedTtl, keys: keyList }),
      fields: () =>
        chain([
          headerLines(header, { ID: id, TTL: ttl, GrantedTTL: grantedTtl }),
          Iterator.from(keys).flatMap((Key) => fieldLines({ Key })),
        ]),
    });
  },
};

/** As bytes, since the keys may be too many for a string. */
function withKeys(line: Piece, keys: Iterable<Uint8Array>): Uint8Array {
  line.add(", attached keys([");
  let gap = "";
  for (const key of keys) {
    line.add(gap);
    line.add(key);
    gap = " ";
  }
  line.add("])");
  return line.take();
}

const list: Command = {
  name: "list",
  needs: "store",
  summary: "list all leases",
  isPatient: true,
  formats,
  async run({ caller, show }) {
    const { header, leases } = await caller.read(Lease.leases, {});
    await show({
      simple: () => [`found ${leases.length} leases`, ...leases.map(({ id }) => nameOf(id))],
      json: () => ({ ...goMessage(header), leases }),
      fields: () => [...headerLines(header), ...leases.flatMap(({ id }) => fieldLines({ ID: id }))],
    });
  },
};

const renew: Command = {
  name: "keep-alive",
  needs: "store",
  summary: "renew a lease until Ctrl-C",
  args: ID,
  flags: { "--once": "renew it once" },
  formats,
  failureStatus: (flags) => (isSet(flags, "once") ? EXIT.badConnection : undefined),
  async run({ args, flags, caller, show }) {
    const id = leaseOf(args[0]);
    let answer = await caller.read(Lease.keepAlive, { id });
    while (answer.ttl > 0) {
      const { header, ttl } = answer;
      await show({
        simple: () => [`lease ${nameOf(id)} keepalived with TTL(${ttl})`],
        json: () => ({ ...goMessage(header), ID: id, TTL: ttl }),
        fields: () => headerLines(header, { ID: id, TTL: ttl }),
      });
      if (isSet(flags, "once")) {
        return;
      }
      answer = await keepAlive(renewInTime(caller, id, ttl * 1000));
    }
    if (isSet(flags, "once")) {
      throw new CliError(`${nameOf(id)}: etcdserver: requested lease not found`, {
        exitCode: EXIT.badConnection,
        hint: "synod lease list",
      });
    }
    await print(textFlag(flags, "writeOut") === "simple" ? [`lease ${nameOf(id)} expired or revoked.`] : []);
  },
};

/** The commands for leases. */
export const lease: Group = {
  name: "lease",
  summary: "manage leases; keys are deleted when their lease expires",
  commands: [grant, revoke, timeToLive, list, renew],
};

/** Waits for the next renewal, then asks one server after another for as long as the lease can be alive. */
async function renewInTime(caller: Caller, id: bigint, ttlMs: number) {
  const endsAt = performance.now() + ttlMs;
  await waitFor({ endsAt: performance.now() + ttlMs * RENEW_SHARE });
  for (let round = 0; ; round++) {
    try {
      return await caller.read(Lease.keepAlive, { id }, { timeoutMs: Math.min(ttlMs * RENEW_SHARE, caller.settings.timeoutMs) });
    } catch (error) {
      if (!isPassing(error) || performance.now() >= endsAt) {
        throw error;
      }
      if (round === 0 && error instanceof StoreError) {
        note(outageText(error));
      }
      await backOff(round, { endsAt });
    }
  }
}

function nameOf(id: bigint): string {
  return BigInt.asUintN(64, id).toString(16).padStart(16, "0");
}
