/** The job of deploy/chart/templates/founded.yaml. It is a command because the image has no other program that verifies a certificate. */

import { messageOf } from "../client/checks.ts";
import { CliError, EXIT } from "../terminal/errors.ts";
import { readData } from "../terminal/input/file.ts";
import type { Command } from "./frame/command.ts";

const { setTimeout: sleep } = process.getBuiltinModule("node:timers/promises");

const PROBE_TIMEOUT_MS = 5000;
const PROBE_INTERVAL_MS = 2000;
const MARK = { data: { founded: "While this key exists, a server with an empty volume only joins the cluster." } };

/** Waits until a server is ready, and then marks a ConfigMap. It tries that once: Kubernetes repeats a job that fails. */
export const markBootstrapped: Command = {
  name: "__mark-bootstrapped",
  summary: "",
  args: {
    "<probe>": "the URL of a server's /readyz",
    "<configmap>": "the URL of the ConfigMap; NODE_EXTRA_CA_CERTS names the API server's CA",
    "<file>": "the token of the service account",
  },
  async run({ args: [probe = "", configMap = "", tokenFile = ""] }) {
    while (!(await isReady(probe))) {
      await sleep(PROBE_INTERVAL_MS);
    }
    // Read only now, because the kubelet renews it.
    const token = readData(tokenFile, "settings", "the token");
    await mark(configMap, token.toString());
  },
};

function isReady(probe: string): Promise<boolean> {
  return fetch(probe, { signal: AbortSignal.timeout(PROBE_TIMEOUT_MS) }).then(
    ({ ok }) => ok,
    () => false,
  );
}

async function mark(configMap: string, token: string): Promise<void> {
  const headers = { authorization: `Bearer ${token}`, "content-type": "application/merge-patch+json" };
  const answer = await fetch(configMap, { method: "PATCH", headers, body: JSON.stringify(MARK) }).catch((error: Error) => {
    throw new CliError(`no answer from ${configMap}: ${messageOf(error.cause ?? error)}`, { exitCode: EXIT.badConnection });
  });
  if (!answer.ok) {
    throw new CliError(`the API server refused the mark: ${await answer.text()}`, { exitCode: EXIT.serverError });
  }
}
