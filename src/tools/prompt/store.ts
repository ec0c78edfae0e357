/** The client behind a prompt. */
import { Caller } from "../../client/calls/caller.ts";
import { StoreClient } from "../../client/client.ts";
import type { AdminOptions } from "../../connect/admin-client.ts";

/** How often an idle prompt looks whether the list of members is due. */
const MEMBERS_CHECK_MS = 500;

/** A person at a prompt wants to hear of an outage at once, so reads ask each server only once. */
export function openStore(options: AdminOptions): StoreClient {
  return new StoreClient(new Caller(options.endpoints, { ...options, failsFast: true }));
}

/** The server may die before the first line is typed, and can then no longer name the others. */
export function keepMembersKnown({ core: { caller, closing } }: StoreClient): void {
  const timer = setInterval(() => caller.learnMembers(), MEMBERS_CHECK_MS).unref();
  closing.addEventListener("abort", () => clearInterval(timer));
  caller.learnMembers();
}
