/** Every row of the wide benchmark. */
import type { Case } from "../row.js";
import { LEASES } from "./leases.js";
import { RANGES } from "./ranges.js";
import { TLS } from "./tls.js";
import { UPKEEP } from "./upkeep.js";
import { USERS } from "./users.js";
import { WATCHES } from "./watches.js";
import { WRITES } from "./writes.js";

export const CASES: readonly Case[] = [...RANGES, ...UPKEEP, ...WRITES, ...WATCHES, ...LEASES, ...USERS, ...TLS];
