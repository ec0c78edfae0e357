/** Every row of the wide benchmark. */
import type { Case } from "../row.js";
import { COMMANDS } from "./commands.js";
import { LEASES } from "./leases.js";
import { LIBRARY } from "./library.js";
import { RANGES } from "./ranges.js";
import { THREE_SERVERS } from "./three.js";
import { TLS } from "./tls.js";
import { UPKEEP } from "./upkeep.js";
import { USERS } from "./users.js";
import { WATCHES } from "./watches.js";
import { WRITES } from "./writes.js";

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
