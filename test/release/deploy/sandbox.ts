/**
 * Keeps container runtimes and the kubelet from changing the machine. They get namespaces and a cgroup of their own, and a scratch folder
 * in place of the system's folders. All their processes, mounts and firewall rules end with the first process.
 */
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import { until } from "../../support/wait.ts";

/** An empty folder in the sandbox. */
export const SCRATCH = "/var/lib/check";
/** A kubelet insists on setting these, which hold for the whole machine. It gets copies. */
const KUBELET_SYSCTLS =
  "vm/overcommit_memory vm/panic_on_oom kernel/panic kernel/panic_on_oops kernel/keys/root_maxkeys kernel/keys/root_maxbytes";

/** Runs in the scratch folder. */
const MOUNTS = `
  for path in /etc /opt /usr/libexec; do
    mkdir -p upper$path work$path
    mount -t overlay -o lowerdir=$path,upperdir=upper$path,workdir=work$path none $path
  done
  for path in /var/lib /var/log /var/cache /var/tmp; do mkdir -p .$path; mount --bind .$path $path; done
  resolver=$(cat /etc/resolv.conf) # it may be a link into /run
  for path in /run /dev/shm; do mount -t tmpfs none $path; done
  rm /etc/resolv.conf; echo "$resolver" > /etc/resolv.conf
  mkdir ${SCRATCH}
  mount --bind /proc/sys/net /proc/sys/net
  mount --rbind /proc/sys /proc/sys
  mount -o remount,bind,ro /proc/sys
  for name in ${KUBELET_SYSCTLS}; do copy=$(mktemp -p .); cat /proc/sys/$name > $copy; mount --bind $copy /proc/sys/$name; done
  umount --lazy /sys
  mount -t sysfs none /sys
  mount -o remount,bind,ro /sys
  mount -t tmpfs none /sys/fs/cgroup`;

type Cgroup = { readonly path: string; readonly mountCommand: string };

/** A place below our own cgroup in each hierarchy, so that the limits of this process hold for the containers too. */
export function cgroupsNamed(name: string): readonly Cgroup[] {
  const own = [...readFileSync("/proc/self/cgroup", "utf8").matchAll(/^\d+:([^:,]*)[^:]*:(.*)/gm)];
  return [...readFileSync("/proc/mounts", "utf8").matchAll(/ (\/sys\/fs\/cgroup\S*) (cgroup2?) (\S+)/g)].map(
    ([, place = "", type, options = ""]) => {
      const line = own.find(([, controller = ""]) => (type === "cgroup2" ? controller === "" : options.split(",").includes(controller)));
      return { path: join(place, line?.[2] ?? "", name), mountCommand: `mkdir -p ${place}; mount -t ${type} -o ${options} none ${place}` };
    },
  );
}

/** Waits until its processes have ended. */
export async function removeCgroup(path: string): Promise<void> {
  await until(`${path} to be empty`, () => execFileSync("find", [path, "-type", "d", "-delete"], { stdio: "pipe" }));
}

/** Why this machine cannot do it, or false. */
export function whyNoSandbox(): string | false {
  if (process.platform !== "linux" || process.getuid?.() !== 0) {
    return "it needs root on Linux";
  }
  // Version 2 gives no controllers to the children of a cgroup that has processes, as ours does.
  return !existsSync("/sys/fs/cgroup/memory/tasks") && "it needs cgroups of version 1 (boot with systemd.unified_cgroup_hierarchy=0)";
}

/** Returns the exit status. Unless it `isOnline`, the command has only a loopback interface. */
export async function runInSandbox(command: readonly string[], { isOnline }: { readonly isOnline: boolean }): Promise<number> {
  const folder = mkdtempSync(join(tmpdir(), "synod-deploy-"));
  const cgroups = cgroupsNamed(basename(folder));
  const enter = [...cgroups.map(({ path }) => `echo $$ > '${path}/cgroup.procs'`), 'exec "$@"'];
  const unshare = ["unshare", "--cgroup", "--ipc", "--uts", "--pid", "--kill-child", "--mount-proc", ...(isOnline ? [] : ["--net"])];
  const prepare = [
    ...[MOUNTS, ...cgroups.map(({ mountCommand }) => mountCommand), "mount --make-rshared /"],
    ...(isOnline ? [] : ["ip link set lo up", "echo nameserver 127.0.0.1 > /etc/resolv.conf", `export HOME=${SCRATCH}`]),
    ...[`cd ${SCRATCH}`, 'TMPDIR=/var/tmp exec catatonit -- "$@"'],
  ];
  try {
    for (const { path } of cgroups) {
      mkdirSync(path);
      for (const file of ["cpuset.cpus", "cpuset.mems"].filter((name) => existsSync(join(path, name)))) {
        writeFileSync(join(path, file), readFileSync(join(dirname(path), file)));
      }
    }
    const args = ["-ec", enter.join("\n"), "sh", ...unshare, "sh", "-ec", prepare.join("\n"), "sh", ...command];
    const child = spawn("sh", args, { cwd: folder, stdio: "inherit" });
    for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) {
      process.removeAllListeners(signal).on(signal, () => child.kill("SIGKILL")); // an exit would leave the cgroups behind
    }
    return (await once(child, "exit"))[0] ?? 1;
  } finally {
    for (const { path } of cgroups.filter((one) => existsSync(one.path))) {
      await removeCgroup(path);
    }
    rmSync(folder, { recursive: true, force: true });
  }
}
