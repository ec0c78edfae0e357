/** etcd's flags that count only for a server that does not know its cluster yet. They must never stop one that does. */
import { SettingError, throwAll } from "../../raw-settings.ts";
import type { Given, Value } from "./given.ts";

export type Discovery = {
  /** Whether discovery stands in for a list of members. */
  readonly replacesList: boolean;
  /** Where a new server finds that list, if in DNS. Throws `SettingError` for what a new server refuses. */
  forNewServer(): { readonly domain: Value; readonly name: string } | undefined;
};

export function discoveryOf(given: Given): Discovery {
  const [domain, list] = [given.get("discovery-srv"), given.get("initial-cluster")];
  return {
    replacesList: list === undefined && ["discovery-srv", "discovery", "discovery-endpoints"].some((flag) => given.has(flag)),
    forNewServer() {
      throwAll(refusalsOf(given, "new"));
      if (domain !== undefined && list !== undefined) {
        throw new SettingError(`${domain.origin.where} and ${list.origin.where} both name the members`, "leaving out one of them");
      }
      return domain && { domain, name: given.get("discovery-srv-name")?.text ?? "" };
    },
  };
}

/** The values that are refused by all servers, or only by new ones. */
export function refusalsOf(given: Given, by: "all" | "new"): readonly SettingError[] {
  return [...given.values()].flatMap(({ text, origin, rule }) =>
    rule.kind === "refused" && (rule.by ?? "all") === by && !rule.isMet(text)
      ? new SettingError(`${origin.where} is refused, because ${rule.reason}`, rule.remedy)
      : [],
  );
}

/** The flags as if the URLs of the SRV records were listed in --initial-cluster. Records have no names, so each URL is its own. */
export function withDiscovered(given: Given, urls: readonly string[]): Given {
  const domain = given.get("discovery-srv");
  const text = urls.map((url) => `${url}=${url}`).join();
  return domain === undefined || text === "" ? given : new Map(given).set("initial-cluster", { ...domain, text });
}
