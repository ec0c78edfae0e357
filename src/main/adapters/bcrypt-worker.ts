/** The program of the thread that runs bcrypt. It is a file of its own in the bundle too (scripts/build.js). */
import { parentPort } from "node:worker_threads";
import { hashSync } from "bcryptjs";

/** `salt`: a cost, for a new hash; or a hash, whose cost and salt are used again. */
export type BcryptJob = { readonly password: string; readonly salt: number | string };

parentPort?.on("message", ({ password, salt }: BcryptJob) => parentPort?.postMessage(hashSync(password, salt)));
