/**
 * Tells systemd the state of a service of `Type=notify`. By default systemd listens only to the service's main process, and Node cannot
 * open the Unix datagram socket for that. So `bin/synod` has perl connect the socket and then become node, which inherits it.
 * A message that fails must never stop the server.
 */
import { execFileSync } from "node:child_process";
import { writeSync } from "node:fs";
import type { Logger } from "../core/server/terms/logger.ts";
import type { RunningServer } from "./assemble.ts";

/** The server stands still while `systemd-notify` runs. */
const HELPER_MS_MAX = 2000;

/**
 * Reports `server` as ready once it knows a coordinator, and as stopping when it is asked to stop. The wait is bounded, or starting the
 * first server of a cluster would block until the others run.
 */
export function reportToSystemd(server: RunningServer, log: Logger): RunningServer {
  const { NOTIFY_SOCKET: socket, SYNOD_NOTIFY_FD: descriptor } = process.env;
  if (!socket) {
    return server;
  }
  if (!descriptor) {
    log.log(
      "info",
      "systemd",
      "Readiness is reported by systemd-notify, so the unit needs NotifyAccess=all. See docs/reference/status.md.",
    );
  }
  const notify = (state: string): void => {
    try {
      descriptor ? writeSync(Number(descriptor), state) : execFileSync("systemd-notify", [state], { timeout: HELPER_MS_MAX });
    } catch (error) {
      log.log("warn", "systemd", `${state} could not be sent to systemd: ${String(error)}`);
    }
  };
  void server.awaitCoordinator().then((isRunning) => isRunning && notify("READY=1"));
  return {
    ...server,
    stop() {
      notify("STOPPING=1");
      server.stop();
    },
  };
}
