/** Builds deploy/Dockerfile, and the other images that the checks run. None is pulled: the base is Debian with this machine's Node.js. */
import { existsSync, mkdirSync, realpathSync, renameSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";
import { ROOT } from "../../support/processes.ts";
import { DEPLOY, output, run, step } from "./tools.ts";

export const IMAGE = "localhost/synod:1";
export const archiveIn = (cache: string): string => join(cache, "synod.tar");

export async function pathOf(program: string): Promise<string> {
  return realpathSync((await output(["sh", "-c", `command -v ${program}`])).trim());
}

/** Makes the image `name` of another one, and files of this machine by their places in it. An archive is unpacked. */
export async function assemble(name: string, from: string, files: Record<string, string>, ...config: readonly string[]): Promise<void> {
  const container = await run("buildah from --pull-never", from);
  for (const [place, path] of Object.entries(files)) {
    await run("buildah add", container, path, place);
  }
  await run("buildah config", ...config, container);
  await run("buildah commit --rm", container, name);
}

/** Lets `make` write the file, unless an earlier run has. */
async function cached(path: string, make: (draft: string) => Promise<unknown>): Promise<string> {
  if (existsSync(path)) {
    return `NOT BUILT, because ${path} exists`;
  }
  rmSync(`${path}.tmp`, { force: true });
  await make(`${path}.tmp`);
  renameSync(`${path}.tmp`, path);
  return "built";
}

/** npm takes this machine's registry and cache. */
async function build(debian: string, node: string, archive: string): Promise<void> {
  const { NODE_EXTRA_CA_CERTS: authorities } = process.env;
  const mounts = [`${await run("npm config get cache")}:/cache`, ...(authorities ? [`${authorities}:/authorities.pem:ro`] : [])];
  const env = [
    ...["PATH=/usr/local/bin:/usr/bin:/bin", "npm_config_cache=/cache", "npm_config_prefer_offline=true"],
    ...[`npm_config_registry=${await run("npm config get registry")}`, ...(authorities ? ["npm_config_cafile=/authorities.pem"] : [])],
  ];
  mkdirSync("links");
  await run("ln -s ../lib/node_modules/npm/bin/npm-cli.js links/npm");
  const npm = { "/usr/local/lib/node_modules/npm": dirname(dirname(await pathOf("npm"))), "/usr/local/bin": "links" };
  await assemble("base", "scratch", { "/": debian, ...npm, "/usr/local/bin/node": node }, ...env.map((pair) => `--env=${pair}`));
  const flags = [...mounts.map((mount) => `--volume=${mount}`), `--file=${join(DEPLOY, "Dockerfile")}`, `--tag=${IMAGE}`];
  const limits = (await ownLimits()).map((limit) => `--ulimit=${limit}`);
  await run("buildah bud --isolation=chroot --pull-never --build-arg=BASE=base", ...limits, ...flags, ROOT);
  await run(`buildah push ${IMAGE}`, `docker-archive:${archive}:${IMAGE}`);
}

/** By default, containers get higher limits than the process that starts them. The checks ask for no more than they have. */
export async function ownLimits(): Promise<readonly string[]> {
  const lines = await run("prlimit --nofile --nproc --raw --noheadings --output=RESOURCE,HARD");
  return lines
    .toLowerCase()
    .replaceAll("unlimited", "-1")
    .replace(/(\w+) (.+)/g, "$1=$2:$2")
    .split("\n");
}

export async function buildImage(cache: string, node: string): Promise<void> {
  const debian = join(cache, "debian.tar");
  mkdirSync(cache, { recursive: true });
  await step("the base", () => cached(debian, (draft) => run("mmdebstrap --variant=apt --include=libatomic1 --format=tar trixie", draft)));
  await step("the image", () => cached(archiveIn(cache), (draft) => build(debian, node, draft)));
}
