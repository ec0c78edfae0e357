/** Where etcd is, and the flags that start a member of it. */
import { spawnSync } from "node:child_process";
import { dirname, join } from "node:path";
import { ROOT } from "./processes.ts";

const BUILT = join(ROOT, "node_modules", ".cache", "etcd", "etcd");

/** An etcd that can be run. */
export type Etcd = { readonly program: string; readonly version: string };

function etcdAt(program: string): Etcd | null {
  const version = /\d+\.\d+\.\d+/.exec(spawnSync(program, ["--version"], { encoding: "utf8" }).stdout ?? "")?.[0];
  return version === undefined ? null : { program, version };
}

/** Whether `version` is `release` or a later one. */
export const isAtLeast = (version: string, release: string): boolean => version.localeCompare(release, "en", { numeric: true }) >= 0;

/** Whether this version is as new as the API that Synod reports. Figures against an older etcd would flatter Synod. */
export const isRecent = (version: string): boolean => isAtLeast(version, "3.7");

/** The reason to skip a test that needs etcd, or false. Tests take the one on the PATH, whatever its version. */
export const LACKS_ETCD = etcdAt("etcd") === null && "etcd is not installed (Debian: etcd-server)";

/**
 * The etcd that Synod is measured against: the program that SYNOD_ETCD names, or the one on the PATH if it is 3.7 or newer, or the one
 * of test/support/peer, which Go builds. Without one it says why and returns null.
 */
export function etcdToCompare(): Etcd | null {
  const { SYNOD_ETCD: named } = process.env;
  const installed = etcdAt("etcd");
  const build = (): Etcd | null => {
    console.error("Building etcd with Go ...");
    const { status } = spawnSync("sh", [join(ROOT, "scripts", "build-etcd.sh"), dirname(BUILT)], { stdio: ["ignore", 2, 2] });
    return status === 0 ? etcdAt(BUILT) : null;
  };
  const etcd = named ? etcdAt(named) : installed !== null && isRecent(installed.version) ? installed : build();
  if (etcd === null) {
    const cause = named ? `SYNOD_ETCD is ${named}, which does not run` : "there is no etcd 3.7 or newer";
    console.error(`WARNING: ${cause}, so Synod runs alone. Install Go, or set SYNOD_ETCD to the path of the program.`);
  }
  return etcd;
}

/** As `etcdToCompare`, but it builds nothing, and takes any from 3.5.30 on: older ones lack checks of users' rights. */
export function etcdWithAllChecks(): Etcd | undefined {
  const found = [process.env["SYNOD_ETCD"] || "etcd", BUILT].flatMap((program) => etcdAt(program) ?? []);
  return found.find(({ version }) => isAtLeast(version, "3.5.30"));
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
