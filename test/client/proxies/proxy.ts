/** Real proxies on loopback, with the configurations of docs/operate/proxies.md. */
import { ok } from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { copyFileSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { dial } from "../../support/byte-stream.ts";
import type { Cluster } from "../../support/cluster.ts";
import { ending, freePorts, ROOT, startLogged } from "../../support/processes.ts";
import { until } from "../../support/wait.ts";

const testdata = (name: string): string => join(ROOT, "src", "grpc", "testdata", name);
export const TLS = { ca: testdata("ca.pem"), cert: testdata("server.pem"), key: testdata("server-key.pem") };
export const CA = readFileSync(TLS.ca, "utf8");

const NGINX_FOLDERS = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((name) => `${name}_temp_path ${name};`).join(" ");

/** How each one runs in the foreground, in its working directory, and opens no other port. */
const PROGRAMS = {
  haproxy: { words: ["-db", "-n", "200", "-f", "config"], around: (text: string) => text },
  nginx: {
    words: ["-p", ".", "-e", "stderr", "-c", "config"],
    around: (text: string) => `daemon off; master_process off; pid pid; events {} http { access_log off; ${NGINX_FOLDERS}\n${text}}`,
  },
  caddy: {
    words: ["run", "--adapter", "caddyfile", "--config", "config"],
    around: (text: string) => `{\nadmin off\nauto_https off\ndefault_bind 127.0.0.1\n}\n${text}`,
  },
};

export type Program = keyof typeof PROGRAMS;

export const lacksProgram = (program: string): string | false =>
  spawnSync(program, ["-h"]).error !== undefined && `${program} is not installed (Debian: ${program})`;

export function documented(program: Program): string {
  const text = readFileSync(join(ROOT, "docs/operate/proxies.md"), "utf8").split(`\`\`\`${program}\n`)[1]?.split("```")[0];
  ok(text, `the manual has a configuration for ${program}`);
  return text;
}

/** Runs `body` with the address of a proxy in front of `cluster`. `config` has the addresses and paths of the manual. */
export async function withProxy(
  program: Program,
  config: string,
  cluster: Pick<Cluster, "folder" | "endpoints">,
  body: (address: string) => Promise<void>,
): Promise<void> {
  const folder = mkdtempSync(join(cluster.folder, program));
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const local = config
    .replace(/10\.0\.0\.(\d):2379/g, (_, n) => cluster.endpoints[n - 1] ?? address)
    .replaceAll("store.example.org", "localhost")
    .replaceAll("/etc/store", folder);
  copyFileSync(TLS.ca, join(folder, "ca.pem"));
  writeFileSync(join(folder, "proxy.pem"), Buffer.concat([readFileSync(TLS.cert), readFileSync(TLS.key)]));
  writeFileSync(join(folder, "config"), PROGRAMS[program].around(local));
  const log = join(folder, "log");
  const child = startLogged([program, ...PROGRAMS[program].words], log, { cwd: folder, env: { PATH: process.env["PATH"], HOME: folder } });
  try {
    (await until(`${program} to listen`, () => dial(address))).destroy();
    await body(address);
  } catch (error) {
    console.error(readFileSync(log, "utf8").slice(-3000));
    throw error;
  } finally {
    child.kill("SIGKILL");
    await ending(child);
  }
}
