/** The command lines of `synod top` and `synod du`. Their code loads when they run. */
import type { Command } from "../frame/command.ts";

const FORMATS = ["auto", "table", "json"];

export const top: Command = {
  name: "top",
  needs: "store",
  formats: FORMATS,
  summary: "show which prefix or caller writes, reads and is refused most",
  flags: {
    "--by <what>": "prefix (default) or caller",
    "--depth <n>": "levels of folders in a prefix (default 2, as in /registry/pods/)",
    "--sort <column>": "load (default: calls and bytes together), writes, reads, refused, in or out",
    "--interval <duration>": "the time of one sample (default 1s)",
    "-n, --count <n>": "print so many samples, and end",
  },
  notes: `A terminal gets a live table, until q or Ctrl-C. A pipe gets a line of JSON for each sample.
A caller is a user, or else a machine, with all its connections. While authentication is enabled, --by caller needs root.
On etcd, --by prefix watches all keys, and so sees writes only.
With --count, the exit status is 5 if a sample lacks a server.

Columns, added up over all servers:
  WRITES, READS  requests for keys, whatever their outcome; a transaction that may write is one write
  REFUSED        calls that ended with an error or timed out, except "not found"
  IN, OUT        bytes of requests and of answers; by caller, OUT includes watch events
  OTHER          calls for leases, locks, logins and status; a stream is one call
  WAITING        calls that have no answer yet

By caller, a second table has the certificates that are connected, or have connected within 26 hours to a server that still runs.
One leaves when its host changes to another of the same name.
  EXPIRES        the first end of a certificate in its chain, in UTC
  CA             the start of the SHA-256 fingerprint of its CA in client_ca

Rates by prefix are estimates beyond 1,000 requests in a sample. A range or a transaction counts under one of its keys.
In JSON, null is an unknown rate, and "missing" names the servers that were not counted.
"connection" is one of the caller's recent connections, which may be closed by now.`,
  run: async (job) => (await import("./top.ts")).runTop(job),
};

export const du: Command = {
  name: "du",
  needs: "store",
  formats: FORMATS,
  summary: "show which prefix holds the most data",
  args: { "[prefix]": "the beginning of the keys, such as app/ (default: all keys)" },
  flags: { "--depth <n>": "levels of folders below the prefix (default 2); 0 gives only the total" },
  notes: `It counts as Synod's quotas do: each key with its current value and 96 bytes. On etcd it has to read all values.
A terminal gets tables of the largest prefixes and the fullest quotas.
A pipe gets a line of JSON for each prefix, with the innermost quota around it.`,
  run: async (job) => (await import("./du.ts")).runDu(job),
};
