/**
 * The timeouts of the servers and commands that tests start. They outlast a stall of a busy machine, unless the test file is about them.
 * Benchmarks, campaigns and bad days always have the defaults. A setting or flag of a test comes first, since these are variables.
 */

type Variables = Readonly<Record<string, string>>;

/** A killed server is noticed at once all the same. The shortest lease grows with the grant, to 5 s. */
const OF_SERVERS = { SYNOD_SUSPECT_MS: "3000", SYNOD_GRANT_MS: "3000" };
const OF_COMMANDS = { SYNOD_DIAL_TIMEOUT: "30s", SYNOD_COMMAND_TIMEOUT: "30s" };

let isPatient = process.argv[1]?.endsWith(".test.ts") ?? false;

/** For a file that tests failover or leases: its servers and commands have the timeouts that users get. */
export function useDefaultTimeouts(): void {
  isPatient = false;
}

/** The variables for the servers of a cluster. A lone server waits for nobody. */
export function serverTimeouts(size: number): Variables {
  return isPatient && size > 1 ? OF_SERVERS : {};
}

/** The variables for `synod` and `synodctl`. */
export function commandTimeouts(): Variables {
  return isPatient ? OF_COMMANDS : {};
}
