/** Every row of the wide benchmark. */
import type { Case } from "../row.ts";
import { COMMANDS } from "./commands.ts";
import { LEASES } from "./leases.ts";
import { LIBRARY } from "./library.ts";
import { RANGES } from "./ranges.ts";
import { THREE_SERVERS } from "./three.ts";
import { TLS } from "./tls.ts";
import { UPKEEP } from "./upkeep.ts";
import { USERS } from "./users.ts";
import { WATCHES } from "./watches.ts";
import { WRITES } from "./writes.ts";

export const CASES: readonly Case[] = [
  ...RANGES,
  ...UPKEEP,
  ...WRITES,
  ...WATCHES,
  ...LEASES,
  ...USERS,
  ...TLS,
  ...THREE_SERVERS,
  ...LIBRARY,
  ...COMMANDS,
];
