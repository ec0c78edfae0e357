/** The probes as pages, as etcd has them. */

import { type Check, PROBES } from "../../api/etcd/probes.ts";
import { OK, SERVICE_UNAVAILABLE, sendText } from "./answers.ts";
import type { HttpRequest } from "./request.ts";

/** The checks behind each path. Below a probe each of its checks has a path of its own, such as `/readyz/linearizable_read`. */
export const PROBE_PATHS: typeof PROBES = PROBES.flatMap(([path, checks]) => [
  [path, checks] as const,
  ...checks.map((check) => [`${path}/${check.name}`, [check]] as const),
]);

/** Answers with a line for each check that fails. The parameter `verbose` asks for the others, `exclude` leaves one out. */
export async function showProbe<T>(server: T, checks: readonly Check<T>[], { query, response }: HttpRequest): Promise<void> {
  const parameters = new URLSearchParams(query);
  const wanted = checks.filter(({ name }) => !parameters.getAll("exclude").includes(name));
  const flaws = await Promise.all(wanted.map(({ run }) => run(server)));
  const lines = wanted.map(({ name }, i) => (flaws[i] === null ? `[+]${name} ok\n` : `[-]${name} failed: ${flaws[i]}\n`)).join("");
  if (flaws.some((flaw) => flaw !== null)) {
    sendText(response, SERVICE_UNAVAILABLE, `${lines}\n`);
  } else {
    sendText(response, OK, `${parameters.has("verbose") ? lines : ""}ok\n`);
  }
}
