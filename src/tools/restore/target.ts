/** Reads `NEW_SERVER_FLAGS`, which `restore` and `recover` share. */
import { resolve } from "node:path";
import { parseAddress } from "../../base/address.ts";
import { LIMITS } from "../../core/server/terms/config.ts";
import { badArgument } from "../../terminal/errors.ts";
import { type Flags, numberFlag, textFlag } from "../../terminal/flags.ts";

/** The data directory to make, and the Paxos address of the server that will run on it, as the configuration lists it. */
export function target(flags: Flags): { readonly to: string; readonly address: string } {
  return {
    to: resolve(required(flags, "to", "a directory that does not exist yet", "--to /var/lib/synod")),
    address: paxosAddress(required(flags, "address", "the my_paxos of the server that will run on it", "--address 10.0.0.1:9000")),
  };
}

export function bumpOf(flags: Flags): number | undefined {
  const bump = numberFlag(flags, "bump-revision");
  if (bump !== undefined && bump > LIMITS.bumpRevision.max) {
    throw badArgument(
      `--bump-revision is ${bump}; expected at most ${LIMITS.bumpRevision.max}`,
      "leaving it out, so that the clock decides",
    );
  }
  return bump;
}

function required(flags: Flags, name: string, what: string, example: string): string {
  const text = textFlag(flags, name);
  if (text === undefined || text === "") {
    throw badArgument(`--${name} is missing: ${what}`, example);
  }
  return text;
}

export function paxosAddress(text: string, flag = "--address"): string {
  const address = parseAddress(text.replace(/^https?:\/\//, "")); // etcd's operators have it as a URL
  if ("problem" in address) {
    throw badArgument(`${flag} '${text}' ${address.problem}; expected ${address.allowed}`, `${flag} 127.0.0.1:9000`);
  }
  return address.canonical;
}
