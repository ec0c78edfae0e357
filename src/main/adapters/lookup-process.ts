/** The program of the process that looks one host name up: see name-lookup.ts. It prints the addresses, or an error's message, as JSON. */
import { lookup } from "node:dns";

const [host = "", options = ""] = process.argv.slice(2);
lookup(host, JSON.parse(options) as object, (error, addresses) => process.stdout.write(JSON.stringify(error?.message ?? addresses)));
