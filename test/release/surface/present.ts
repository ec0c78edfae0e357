/** The public surface of the checkout as it is built. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { ROOT } from "../../support/processes.js";
import { commandFacts } from "./commands.js";
import type { Fact } from "./record.js";
import { serverFacts } from "./server.js";
import { typeFacts } from "./types.js";

const MODULES = { synod: "dist/synod/index.js", "synod/client": "dist/synod/client.js", "synod-client": "packages/client/dist/index.js" };

const load = (path: string) => import(pathToFileURL(join(ROOT, path)).href);

export async function presentFacts(): Promise<readonly Fact[]> {
  await (await load("scripts/build.js")).declareModules();
  const types = typeFacts({ synod: join(ROOT, "dist/synod/index.d.cts"), "synod/client": join(ROOT, "dist/synod/client.d.cts") });
  return [...packageFacts(), ...(await moduleFacts()), ...types, ...commandFacts(), ...(await serverFacts())];
}

function packageFacts(): readonly Fact[] {
  return ["package.json", "packages/client/package.json"].flatMap((path) => {
    const { name, bin, exports } = JSON.parse(readFileSync(join(ROOT, path), "utf8"));
    return Object.keys({ ...bin, ...exports }).map((entry): Fact => [`package ${name}`, entry]);
  });
}

async function moduleFacts(): Promise<readonly Fact[]> {
  const factsOf = async ([name, path]: readonly [string, string]) =>
    Object.keys(await load(path)).map((key): Fact => [`module ${name}`, key]);
  return (await Promise.all(Object.entries(MODULES).map(factsOf))).flat();
}
