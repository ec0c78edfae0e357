/** `synod quota`: limits the room of prefixes. */
import { formatBytes, parseBytes } from "../../base/quantities.ts";
import { listQuotas, noQuotas, removeQuota, setQuota } from "../../connect/quotas.ts";
import { badArgument } from "../../terminal/errors.ts";
import { note, warn } from "../../terminal/output/print.ts";
import { bytesOf, printable, quote, textOf } from "../../terminal/output/text.ts";
import type { Command, Group } from "../frame/command.ts";
import { quotaTable } from "./table.ts";

const PREFIX = { "<prefix>": "the beginning of the keys, such as teams/red/" };
const formats = ["simple", "json"];

const set: Command = {
  name: "set",
  needs: "store",
  summary: "limit the size of the keys that begin with a prefix",
  args: { ...PREFIX, "<size>": "such as 100MiB or 2GB" },
  formats,
  notes: "A key counts with its name, its value and 96 bytes. Older versions do not count.",
  async run({ args: [prefix = "", size = ""], caller, show }) {
    const limitBytes = parseBytes(size);
    if (limitBytes === undefined || !Number.isSafeInteger(limitBytes)) {
      throw badArgument(`${quote(size)} is not a size`, "a whole number of bytes, such as 500KiB, 100MiB or 2GB");
    }
    await setQuota(caller, bytesOf(prefix), limitBytes);
    await show({ simple: () => [`${printable(prefix)} may take ${formatBytes(limitBytes)}.`], json: () => ({ prefix, limitBytes }) });
    // The quota is set, so a failure to read its use must not fail the command.
    const list = await listQuotas(caller, bytesOf(prefix)).catch(() => undefined);
    const usedBytes = list?.quotas.find((one) => textOf(one.prefix) === prefix)?.usedBytes ?? 0;
    if (usedBytes > limitBytes) {
      warn(`its keys already take ${formatBytes(usedBytes)}. They stay, but writes that add to them are refused.`);
    }
  },
};

const list: Command = {
  name: "list",
  needs: "store",
  summary: "show each quota and its use; the default",
  args: { "[prefix]": "only the quotas that apply to keys below it" },
  formats,
  notes: "A user sees the quotas of the prefixes that it may read.",
  async run({ args: [prefix = ""], caller, show }) {
    const found = await listQuotas(caller, bytesOf(prefix));
    if (found === undefined) {
      throw noQuotas();
    }
    const { quotas, mayBeOld } = found;
    await show({
      simple: () => (quotas.length === 0 ? [] : [quotaTable(quotas)]),
      json: () => quotas.map((one) => ({ ...one, prefix: textOf(one.prefix) })),
    });
    if (mayBeOld) {
      warn("no quorum has confirmed that this list is the newest.");
    } else if (quotas.length === 0) {
      note("No quota was found.");
    }
  },
};

const remove: Command = {
  name: "remove",
  needs: "store",
  summary: "remove the quota of a prefix; its keys stay",
  args: PREFIX,
  formats,
  async run({ args: [prefix = ""], caller, show }) {
    const removed = await removeQuota(caller, bytesOf(prefix));
    const text = removed ? `The quota of ${printable(prefix)} is removed.` : `${printable(prefix)} had no quota of its own.`;
    await show({ simple: () => [text], json: () => ({ prefix, removed }) });
  },
};

export const quota: Group = { name: "quota", summary: "limit the room of prefixes", commands: [set, list, remove], byDefault: list.name };
