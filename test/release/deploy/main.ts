/** `npm run check -- deploy`: builds the image, and runs it under podman and under a kubelet (docs/internals/testing.md). */
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { fail, flagsOf } from "../../support/flags.ts";
import { archiveIn, buildImage } from "./image.ts";
import { kubeadmSteps, kubeletSteps } from "./kubelet-steps.ts";
import { podmanSteps } from "./podman-steps.ts";
import { runInSandbox, SCRATCH, whyNoSandbox } from "./sandbox.ts";
import { missing, type Tool } from "./tools.ts";

const USAGE = `npm run check -- deploy [--only build|podman|kubelet|kubeadm] [--node PROGRAM] [--image FOLDER]
  --node   the Node.js that builds the executable
  --image  keep the base and the image there, and use them again`;

const text = { type: "string" } as const;
const flags = flagsOf(() => parseArgs({ options: { only: text, node: text, image: text, inside: text } }).values, USAGE);
const cache = resolve(flags.image ?? mkdtempSync(join(tmpdir(), "synod-image-")));
const node = resolve(flags.node ?? process.execPath);
if (flags.image === undefined) {
  process.on("exit", () => rmSync(cache, { recursive: true, force: true }));
}

const SHARED = ["runc", "ip", "iptables", "etcdctl"] as const;
const KUBERNETES = [...SHARED, "containerd", "/usr/lib/cni/bridge", "kubelet", "kubeadm", "kube-apiserver", "kubectl", "coredns"] as const;
/** Each runs in a sandbox of its own. */
const PARTS: ReadonlyArray<{ readonly name: string; readonly needs: readonly Tool[]; readonly run: () => Promise<void> }> = [
  { name: "build", needs: ["buildah", "mmdebstrap", "catatonit"], run: () => buildImage(cache, node) },
  {
    name: "podman",
    needs: [...SHARED, "podman", "/usr/lib/podman/aardvark-dns", "docker-compose"],
    run: () => podmanSteps(archiveIn(cache)),
  },
  { name: "kubelet", needs: [...KUBERNETES, "helm"], run: () => kubeletSteps(archiveIn(cache)) },
  { name: "kubeadm", needs: [...KUBERNETES, "etcd"], run: () => kubeadmSteps(archiveIn(cache)) },
];

function printLogs(): void {
  for (const folder of [SCRATCH, "/var/log/containers"].filter(existsSync)) {
    const paths = readdirSync(folder).map((name) => join(folder, name));
    for (const path of paths.filter((one) => one.endsWith(".log") && existsSync(one))) {
      console.error([`The end of ${path}:`, ...readFileSync(path, "utf8").trimEnd().split("\n").slice(-12)].join("\n    "));
    }
  }
}

if (flags.inside !== undefined) {
  if (process.cwd() !== SCRATCH) {
    fail(`--inside is only for the check itself\n${USAGE}`);
  }
  process.on("exit", (status) => status === 0 || printLogs());
  await PARTS.find(({ name }) => name === flags.inside)?.run();
  process.exit(0);
}
if (flags.only !== undefined && !PARTS.some(({ name }) => name === flags.only)) {
  fail(`there is no part "${flags.only}"\n${USAGE}`);
}
const parts = PARTS.filter(({ name }) => name === "build" || name === (flags.only ?? name));
const obstacles = new Set([whyNoSandbox(), ...parts.flatMap(({ needs }) => needs.map(missing))].filter(Boolean));
if (obstacles.size > 0) {
  fail(["this check cannot run here:", ...obstacles].join("\n  "));
}
for (const { name } of parts) {
  const command = [process.execPath, process.argv[1] ?? "", `--inside=${name}`, `--image=${cache}`, `--node=${node}`];
  if ((await runInSandbox(command, { isOnline: name === "build" })) !== 0) {
    process.exit(1);
  }
}
console.log(`Passed: ${parts.map(({ name }) => name).join(", ")}.`);
