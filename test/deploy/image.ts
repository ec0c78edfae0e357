/** Builds deploy/Dockerfile without a container engine, on a base that is made of this machine's programs. */
import { cpSync, existsSync, mkdirSync, readFileSync, realpathSync, rmSync, symlinkSync } from "node:fs";
import { dirname, join } from "node:path";
import { ROOT } from "../support/processes.js";
import { DEPLOY, output } from "./tools.js";

/** All that the Dockerfile and the chart may expect of a base, beside node and npm. */
const PROGRAMS = ["sh", "env", "chmod", "chown", "date", "ln", "mkdir", "mv", "rm"];

export type Image = {
  /** The folder with its files. */
  readonly root: string;
  readonly env: Readonly<Record<string, string>>;
  readonly command: readonly string[];
  readonly cwd: string;
  readonly uid: number;
};

async function pathOf(program: string): Promise<string> {
  return realpathSync((await output(["sh", "-c", `command -v ${program}`])).trim());
}

async function makeBase(base: string, node: string): Promise<void> {
  const copy = (from: string, to: string): void => cpSync(from, join(base, to), { dereference: true, recursive: true });
  for (const name of ["node", ...PROGRAMS]) {
    const path = name === "node" ? node : await pathOf(name);
    copy(path, `/usr/bin/${name}`);
    for (const [library] of (await output(["ldd", path])).matchAll(/\/\S+/g)) {
      copy(library, library);
    }
  }
  copy(dirname(dirname(await pathOf("npm"))), "/usr/lib/npm");
  symlinkSync("/usr/lib/npm/bin/npm-cli.js", join(base, "usr/bin/npm"));
  symlinkSync("usr/bin", join(base, "bin"));
  mkdirSync(join(base, "tmp"));
}

/** Builds the image with the program `node`, and unpacks it into `bundle`. npm takes this machine's registry and cache. */
export async function buildImage(bundle: string, node: string): Promise<void> {
  const work = `${bundle}.work`;
  const buildah = async (...args: readonly string[]): Promise<string> =>
    (await output(["buildah", "--storage-driver=vfs", `--root=${work}/images`, `--runroot=${work}/run`, ...args])).trim();
  const npm = async (setting: string): Promise<string> => (await output(["npm", "config", "get", setting])).trim();
  const { NODE_EXTRA_CA_CERTS: authorities } = process.env;
  const mounts = [`${await npm("cache")}:/cache`, ...(authorities ? [`${authorities}:/authorities.pem:ro`] : [])];
  const env = [
    ...["PATH=/usr/local/bin:/usr/bin", "npm_config_cache=/cache", "npm_config_prefer_offline=true"],
    ...[`npm_config_registry=${await npm("registry")}`, ...(authorities ? ["npm_config_cafile=/authorities.pem"] : [])],
  ];
  try {
    await makeBase(join(work, "base"), node);
    const container = await buildah("from", "scratch");
    await buildah("add", container, join(work, "base"), "/");
    await buildah("config", ...env.map((pair) => `--env=${pair}`), container);
    await buildah("commit", "--rm", container, "base");
    const flags = ["--isolation=chroot", "--pull-never", "--build-arg=BASE=base", ...mounts.map((mount) => `--volume=${mount}`)];
    await buildah("bud", ...flags, `--file=${join(DEPLOY, "Dockerfile")}`, `--tag=oci:${work}/oci:synod`, ROOT);
    await output(["umoci", "unpack", `--image=${work}/oci:synod`, bundle]);
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
}

/** Null if `bundle` holds none. */
export function readImage(bundle: string): Image | null {
  const path = join(bundle, "config.json");
  if (!existsSync(path)) {
    return null;
  }
  const { args, env, cwd, user } = JSON.parse(readFileSync(path, "utf8")).process;
  const pairs = env.map((pair: string) => pair.split(/=(.*)/, 2));
  return { root: join(bundle, "rootfs"), env: Object.fromEntries(pairs), command: args, cwd, uid: user.uid };
}
