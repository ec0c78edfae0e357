/** Where etcd is, and the flags that start a member of it. */
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { ROOT } from "./processes.js";

const FETCHED = join(ROOT, "node_modules", ".cache", "etcd");

/** An etcd that can be run. */
export type Etcd = { readonly program: string; readonly version: string };

function etcdAt(program: string): Etcd | null {
  const version = /\d+\.\d+\.\d+/.exec(spawnSync(program, ["--version"], { encoding: "utf8" }).stdout ?? "")?.[0];
  return version === undefined ? null : { program, version };
}

/** Whether figures may be published against this version. etcd 3.4 reads much slower than 3.5, which would flatter Synod. */
export const isRecent = (version: string): boolean => version.localeCompare("3.5", "en", { numeric: true }) >= 0;

/** The reason to skip a test that needs etcd, or false. Tests take the one on the PATH, whatever its version. */
export const LACKS_ETCD = etcdAt("etcd") === null && "etcd is not installed (Debian: etcd-server)";

/**
 * The etcd that Synod is measured against: the program that SYNOD_ETCD names, or the one on the PATH if it is 3.5 or newer, or Debian
 * sid's, which is fetched once. Without one it says why and returns null.
 */
export function etcdToCompare(): Etcd | null {
  const { SYNOD_ETCD: named } = process.env;
  const installed = etcdAt("etcd");
  const fetched = join(FETCHED, "usr", "bin", "etcd");
  const fetch = (): Etcd | null => {
    console.error("Fetching etcd from Debian sid ...");
    spawnSync("sh", [join(ROOT, "scripts", "fetch-etcd.sh"), FETCHED], { stdio: ["ignore", 2, 2] });
    return etcdAt(fetched);
  };
  const etcd = named ? etcdAt(named) : installed !== null && isRecent(installed.version) ? installed : (etcdAt(fetched) ?? fetch());
  if (etcd === null) {
    const cause = named ? `SYNOD_ETCD is ${named}, which does not run` : "there is no etcd 3.5 or newer";
    console.error(`WARNING: ${cause}, so Synod runs alone. Put etcd on the PATH, or set SYNOD_ETCD to the path of the program.`);
  }
  return etcd;
}

/** As `etcdToCompare`, but it fetches nothing, and takes only 3.5.30 or newer: older ones lack checks of users' rights. */
export function etcdWithAllChecks(): Etcd | undefined {
  const found = [process.env["SYNOD_ETCD"] || "etcd", join(FETCHED, "usr", "bin", "etcd")].flatMap((program) => etcdAt(program) ?? []);
  return found.find(({ version }) => version.localeCompare("3.5.30", "en", { numeric: true }) >= 0);
}

/** One founding member. Addresses are `host:port`. */
export type Member = {
  readonly index: number;
  readonly dataDir: string;
  readonly clientAddress: string;
  /** Where it listens for its peers. */
  readonly peerAddress: string;
  /** Where the members are dialled, this one at `index`. */
  readonly advertised: readonly string[];
};

/** etcd's flags for `member`, then `more`. The URLs use TLS where `more` asks for it. */
export function etcdFlags({ index, dataDir, clientAddress, peerAddress, advertised }: Member, more: readonly string[]): readonly string[] {
  const schemeBy = (flag: RegExp): string => (more.some((one) => flag.test(one)) ? "https" : "http");
  const client = `${schemeBy(/^--cert-file/)}://${clientAddress}`;
  const peer = (address = ""): string => `${schemeBy(/^--peer-(auto-tls|cert-file)/)}://${address}`;
  return [
    ...["--name", `member${index}`, "--data-dir", dataDir],
    ...["--listen-client-urls", client, "--advertise-client-urls", client],
    ...["--listen-peer-urls", peer(peerAddress), "--initial-advertise-peer-urls", peer(advertised[index])],
    ...["--initial-cluster", advertised.map((address, member) => `member${member}=${peer(address)}`).join()],
    ...more,
  ];
}
