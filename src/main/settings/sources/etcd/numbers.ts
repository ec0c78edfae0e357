/** etcd takes numbers in more spellings, and in wider ranges, than Synod's own settings. None of them may stop a start. */
import { parseDuration } from "../../../../base/quantities.ts";
import { LOWERED } from "../../server-config.ts";
import { settingNamed } from "../../settings.ts";
import type { Value } from "./given.ts";
import type { Translation } from "./translation.ts";

/** Sets `name`; a number to the nearest value that it may have. Other text is left to the checks of all settings. */
export function setNearest(to: Translation, name: string, { text, origin }: Value): void {
  const { limit, kind } = settingNamed(name) ?? {};
  const ms = kind === "duration" ? parseDuration(text, { bareIsMs: true }) : undefined;
  const number = /^(\d[\d_]*|0x[\da-f_]+)$/i.test(text) ? Number(text.replaceAll("_", "")) : ms;
  if (limit === undefined || !number) {
    to.set(name, { text, origin });
    return;
  }
  const nearest = Math.max(limit.min, Math.min(Math.ceil(number), LOWERED.includes(name) ? Number.POSITIVE_INFINITY : limit.max));
  if (nearest !== number) {
    to.notes.push(`${origin.where} is ${text}, and the nearest possible ${name} is ${nearest}.`);
  }
  to.set(name, { text: String(nearest), origin });
}
