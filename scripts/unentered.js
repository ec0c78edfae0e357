/**
 * Lists the functions below the I/O line that a run of the simulator has not entered, by V8's coverage. Functions within those, and those
 * without a name, are left out.
 *
 * `node --import ./scripts/unentered.js dist/simulator/main.js --seeds 200`
 */
import { readdirSync, readFileSync } from "node:fs";
import { Session } from "node:inspector";

const ROOT = new URL("../", import.meta.url);
const BUNDLE = new URL("dist/simulator/main.js", ROOT);
const BELOW_THE_LINE = /^src\/(api(?!\/gen)|grpc\/terms|linearizability|core|paxos|base)\/.*\.ts$/;
const OF_TESTS = /\.test\.ts$|\/testing\//;

/** Read now, because the next build may replace them during a long run. The bundler names each file before its code. */
const sections = [...readFileSync(BUNDLE, "utf8").matchAll(/^\/\/ (\S+\.ts)$/gm)];
const sources = readdirSync(new URL("src", ROOT), { recursive: true })
  .map((path) => `src/${path}`)
  .filter((path) => BELOW_THE_LINE.test(path) && !OF_TESTS.test(path))
  .sort()
  .map((path) => ({ path, text: readFileSync(new URL(path, ROOT), "utf8") }));

/** The bundler numbers names that occur twice, and drops the functions and classes that nothing uses. */
function unenteredIn(text, functions) {
  const named = functions.map(({ functionName, ranges }) => ({
    name: text.includes(functionName) ? functionName : functionName.replace(/^_|\d+$/g, ""),
    isEntered: ranges[0].count > 0,
  }));
  const declared =
    functions.length === 0 ? /^(?:export )?(?:async )?(?:function\*?|class) (\w+)/gm : /^(?:export )?(?:async )?function\*? (\w+)/gm;
  const dropped = [...text.matchAll(declared)].map(([, name]) => name).filter((one) => !named.some(({ name }) => name === one));
  return [...named.filter(({ isEntered }) => !isEntered).map(({ name }) => name), ...dropped];
}

function report(scripts) {
  const functions = scripts
    .find(({ url }) => url === BUNDLE.href)
    .functions.filter(({ functionName }) => /^\w/.test(functionName))
    .map((one) => ({ ...one, file: sections.findLast(({ index }) => index <= one.ranges[0].startOffset)?.[1] }));
  const files = sources
    .map(({ path, text }) => ({
      path,
      names: unenteredIn(
        text,
        functions.filter(({ file }) => file === path),
      ),
    }))
    .filter(({ names }) => names.length > 0);
  const lines = files.map(({ path, names }) => `  ${path}: ${names.join(", ")}`);
  console.log(`\nNo seed entered ${files.flatMap(({ names }) => names).length} functions below the I/O line:\n${lines.join("\n")}`);
}

const session = new Session();
session.connect();
session.post("Profiler.enable");
// Without counts and blocks, V8 still optimizes the code.
session.post("Profiler.startPreciseCoverage", { callCount: false, detailed: false });
process.once("exit", () => session.post("Profiler.takePreciseCoverage", (_, { result }) => report(result)));
