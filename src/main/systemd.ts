/** Tells systemd the state of a service of `Type=notify`. A message that fails must never stop the server. */
import { messageOf } from "../base/errors.ts";
import type { Logger } from "../core/server/terms/logger.ts";
import { sendDatagram } from "./adapters/libc.ts";
import type { RunningServer } from "./assemble.ts";

/**
 * Reports `server` as ready once it knows a coordinator, and as stopping when it is asked to stop. The wait is bounded, or starting the
 * first server of a cluster would block until the others run.
 */
export function reportToSystemd(server: RunningServer, log: Logger): RunningServer {
  const { NOTIFY_SOCKET: socket } = process.env;
  if (!socket) {
    return server;
  }
  const notify = (state: string): void => {
    try {
      sendDatagram(socket.replace(/^@/, "\0"), state);
    } catch (error) {
      log.log("warn", "systemd", `${state} could not be sent to systemd: ${messageOf(error)}`);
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
