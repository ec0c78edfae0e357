/** Runs a server and the usual commands once, so that the loader caches their compiled code. Other code is compiled when it is needed. */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { promisify } from "node:util";

const SYNOD = join(import.meta.dirname, "../../bin/synod");
/** A socket in the folder, and a free port: the build may share its network with a real server. */
const ENDPOINT = "unix://socket";
const SERVER = ["server", "--listen-client-urls", ENDPOINT, "--listen-peer-urls", "http://127.0.0.1:0", "--log-level", "error"];
const OF_BOTH = ["put key value", "get key", "del key", "endpoint health", "member list"];
const OF_SYNOD = ["status", "snapshot save copy", "snapshot status copy", "--help"];

/** Works in the empty `folder`, and returns the folder of the cache's entries. */
export async function fillCache(folder) {
  const env = { HOME: folder, NODE_COMPILE_CACHE: folder, ETCDCTL_ENDPOINTS: ENDPOINT, ETCDCTL_COMMAND_TIMEOUT: "60s" };
  const run = (script, line) => promisify(execFile)(process.execPath, [script, ...line.split(" ")], { cwd: folder, env });
  const etcdctl = join(folder, "etcdctl");
  symlinkSync(SYNOD, etcdctl);
  const server = spawn(process.execPath, [SYNOD, ...SERVER], { cwd: folder, env, stdio: ["ignore", "ignore", "inherit"] });
  const ended = once(server, "exit");
  try {
    while (!existsSync(join(folder, "socket"))) {
      if (server.exitCode !== null || server.signalCode !== null) {
        throw new Error("the server that fills the cache of compiled code has not started");
      }
      await setTimeout(50);
    }
    for (const line of OF_BOTH) {
      await run(SYNOD, line);
      await run(etcdctl, line);
    }
    for (const line of OF_SYNOD) {
      await run(SYNOD, line);
    }
  } finally {
    server.kill();
    await ended;
  }
  return join(folder, "synod");
}
