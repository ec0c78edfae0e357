/**
 * What runs first, in the npm package and in the executable: it chooses the program, gives Node its flags, and loads the code.
 * Every command pays for what this file imports, and none of it is cached.
 */
import { basename, join } from "node:path";
import { IS_EXECUTABLE } from "../../package/executable.ts";
import type { KeepCode } from "../frame/run.ts";
import { resetHeapFlags, restartWithFlags } from "./flags.ts";
import { keepCode, load } from "./loader.ts";
import { programOf } from "./names.ts";

type Main = { main(argv: readonly string[], keepCode: KeepCode, program: string): Promise<void> };

/** The exit status of a process that each signal has ended. */
const STATUS_BY_SIGNAL = { SIGHUP: 129, SIGINT: 130, SIGTERM: 143 };

/** Runs `process.argv`. Without `setsFlags`, Node keeps the flags that it has. */
export function launch({ setsFlags }: { readonly setsFlags: boolean }): void {
  const [node = "", called = "", ...given] = process.argv;
  if (basename(called) === "lookup-process.cjs") {
    load("./lookup-process.cjs"); // the executable stands in for `node`
    return;
  }
  const { program, words } = programOf(basename(called), given);
  if (program === "synod" && setsFlags) {
    // Under etcd's names the words have changed, so the second start must not have such a name.
    const own = IS_EXECUTABLE ? "synod" : join(import.meta.dirname, "../../bin/synod");
    restartWithFlags(words === given ? called : own, words);
  }
  resetHeapFlags();
  handleEarlySignals(words[0] === "server");
  process.argv = [node, called, ...words];
  void (load("./main.cjs") as Main).main(process.argv, keepCode, program);
}

/** Sets what signals do until the command has handlers of its own. */
function handleEarlySignals(isServer: boolean): void {
  // Scripts for log rotation send it, and Node would open its debugger.
  process.on("SIGUSR1", () => {});

  // Without a terminal it asks for a reload, also of a server that is still starting.
  if (isServer && ![0, 1, 2].some(process.getBuiltinModule("node:tty").isatty)) {
    process.on("SIGHUP", () => {});
  }

  // The kernel spares process 1, as in a container, every signal that it does not handle.
  if (process.pid === 1) {
    for (const [signal, status] of Object.entries(STATUS_BY_SIGNAL)) {
      process.on(signal, () => {
        const isUnhandled = process.listenerCount(signal) === 1;
        if (isUnhandled) {
          process.exit(status);
        }
      });
    }
  }
}
