/** The client behind a prompt. */
import { Caller } from "../../client/calls/caller.ts";
import { StoreClient } from "../../client/client.ts";
import type { AdminOptions } from "../../connect/admin-client.ts";
import { isCertificateRefused } from "../../connect/refusals.ts";

/** How often an idle prompt looks whether the list of members is due. */
const MEMBERS_CHECK_MS = 500;

/** A person at a prompt wants to hear of an outage at once, so reads ask each server only once. */
export function openStore(options: AdminOptions): StoreClient {
  return new StoreClient(new Caller(options.endpoints, { ...options, failsFast: true }));
}

/** A prompt outlives a refusal of its certificate. Without this, it would keep the refused connection, and never read renewed files. */
export function hangUpIfRefused({ core }: StoreClient, error: unknown): void {
  if (isCertificateRefused(error)) {
    core.caller.servers.disconnect();
  }
}

/** The server may die before the first line is typed, and can then no longer name the others. */
export function keepMembersKnown({ core: { caller, closing } }: StoreClient): void {
  const timer = setInterval(() => caller.learnMembers(), MEMBERS_CHECK_MS).unref();
  closing.addEventListener("abort", () => clearInterval(timer));
  caller.learnMembers();
}
