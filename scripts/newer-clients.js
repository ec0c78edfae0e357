/**
 * Says which of the clients that the tests pin have a newer stable release: one line for each, and then the exit status 1.
 * It asks the registries through go, pip and mvn. If one of them fails, the status is 2.
 */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";

const ROOT = join(import.meta.dirname, "..");
const STABLE = /^v?\d+(\.\d+)*$/;

/** The files with pins. Each pattern captures a name and a version. Go's other modules follow these. */
export const PIN_FILES = {
  "test/client/languages/go/go.mod": /^(?:\t|require )(go\.etcd\.io\/etcd\/client\/v3|k8s\.io\/apiserver) (\S+)/gm,
  "test/client/languages/python/requirements.txt": /^([\w.-]+)(?:\[.*\])?==(\S+)/gm,
  "test/client/languages/java/pom.xml": /<dependency>.*?<artifactId>(.*?)<.*?<version>(.*?)</gs,
  "test/support/peer/go.mod": /^(?:\t|require )(go\.etcd\.io\/etcd\/server\/v3) (\S+)/gm,
};

/** The pins of one of `PIN_FILES`, as `{ file, name, version }`. */
export function pinsOf(file) {
  const pins = [...readFileSync(join(ROOT, file), "utf8").matchAll(PIN_FILES[file])].map(([, name, version]) => ({ file, name, version }));
  if (pins.length === 0) {
    throw new Error(`${file} has no pin`);
  }
  return pins;
}

/** By the name of the file with the pin: the releases that the ecosystem's own tool knows. They include the pinned one or a newer one. */
const RELEASES = {
  "go.mod": ({ name }, run) => run("go", "list", "-m", "-versions", name).trim().split(" ").slice(1),
  "requirements.txt": ({ name }, run) =>
    /Available versions: (.*)/.exec(run("python3", "-m", "pip", "index", "versions", name))[1].split(", "),
  "pom.xml": ({ name, version }, run) => {
    const output = run(
      "mvn",
      "--batch-mode",
      "--update-snapshots",
      "versions:display-dependency-updates",
      "-Dmaven.version.ignore=.*[A-Za-z].*",
    );
    // Maven only warns if it cannot read the list of versions. It does without the repository's list of prefixes.
    if (/Could not transfer metadata (?!\S*prefixes\.txt)/.test(output)) {
      throw new Error(output);
    }
    return [new RegExp(`:${name} [^>]*-> (\\S+)`).exec(output)?.[1] ?? version];
  },
};

function askRegistry(pin) {
  const cwd = join(ROOT, dirname(pin.file));
  const run = (program, ...args) => execFileSync(program, args, { cwd, encoding: "utf8", stdio: ["ignore", "pipe", "pipe"] });
  return RELEASES[basename(pin.file)](pin, run);
}

/** A line for each pin that is behind the newest stable one of `releasesOf(pin)`. */
export function behind(pins, releasesOf) {
  const compare = (a, b) => a.localeCompare(b, "en", { numeric: true });
  return pins.flatMap((pin) => {
    const stable = releasesOf(pin).filter((release) => STABLE.test(release));
    const newest = stable.sort(compare).at(-1);
    if (newest === undefined) {
      throw new Error(`no release of ${pin.name} was found`);
    }
    return compare(newest, pin.version) > 0 ? [`${pin.name} ${newest} is out, and ${pin.file} pins ${pin.version}`] : [];
  });
}

if (process.argv[1] === import.meta.filename) {
  for (const file of Object.keys(PIN_FILES)) {
    try {
      for (const line of behind(pinsOf(file), askRegistry)) {
        console.log(line);
        process.exitCode ??= 1;
      }
    } catch (error) {
      console.error(`Error: cannot check ${file}: ${error.message}`);
      process.exitCode = 2;
    }
  }
}
