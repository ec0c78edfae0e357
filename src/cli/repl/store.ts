/** The client behind a prompt. */
import { Caller, StoreClient } from "#client";
import type { AdminOptions } from "../../client/admin-client.js";

/** A person at a prompt wants to hear of an outage at once, so reads ask each server only once. */
export function openStore(options: AdminOptions): StoreClient {
  return new StoreClient(new Caller(options.endpoints, { ...options, failsFast: true }));
}
