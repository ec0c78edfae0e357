/**
 * Starts the built command. The shell script `synod` beside it runs this file, with flags for V8.
 * It is plain JavaScript, because it must run before anything is built, to say what to do.
 */
const { existsSync } = require("node:fs");
const { join, resolve } = require("node:path");

const LOADER = join(__dirname, "../dist/synod/loader.cjs");
/** The exit status of a process that each signal has ended. */
const STATUS_BY_SIGNAL = { SIGHUP: 129, SIGINT: 130, SIGTERM: 143 };

/** Puts the path that the user called, often a link, in place of this file's. Help and hints name the command by it. */
function restoreCalledPath() {
  const { argv } = process;
  if (argv[2] === "--called-as") {
    argv.splice(1, 3, resolve(argv[3]));
  } else {
    argv[1] = join(__dirname, "synod");
  }
}

/** Sets what signals do until the command has handlers of its own. */
function handleEarlySignals() {
  // Scripts for log rotation send it, and Node would open its debugger.
  process.on("SIGUSR1", () => {});

  // Without a terminal it asks for a reload, also of a server that is still starting.
  const hasTerminal = () => process.stdin.isTTY || process.stdout.isTTY || process.stderr.isTTY;
  if (process.argv[2] === "server" && !hasTerminal()) {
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

/**
 * Node's own modules come compiled for V8's default flags, and are compiled again under others.
 * The heap has its sizes by now, and keeps them.
 */
function resetHeapFlags() {
  if (process.execArgv.includes("--max-semi-space-size=8")) {
    require("node:v8").setFlagsFromString("--initial-old-space-size=0 --max-semi-space-size=0");
  }
}

restoreCalledPath();
resetHeapFlags();
handleEarlySignals();

if (existsSync(LOADER)) {
  const { load, keepCode } = require(LOADER);
  load("./main.cjs").main(process.argv, keepCode);
} else {
  process.stderr.write("Error: synod is not built yet\ntry: npm start, which builds it\n");
  process.exitCode = 1;
}
