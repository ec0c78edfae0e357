// Only in a full run.
/**
 * A lone server on a real ext4 or XFS whose inodes are damaged, one file at a time. A start names the salvage, and the salvage gives what
 * it gives for a copy without that file. The file systems are mounted below `unshare`, so the tests run as root alone.
 */
import { doesNotMatch, equal, match, ok } from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { networkTest } from "../../support/own-network.ts";
import { Desk } from "../advice/desk.ts";

const skip = ["debugfs", "xfs_db"].some((program) => spawnSync(program, ["-V"]).error) && "e2fsprogs or xfsprogs is not installed";
const LIMITS = { timeout: 300_000, skip };

/** `damages`: the commands that spoil the inode of `path` in `image`, with what an open of that file then reports. */
const FILE_SYSTEMS = {
  ext4: {
    make: "mkfs.ext4 -q -e remount-ro",
    damages: (path: string) =>
      [
        { command: `debugfs -w -R 'sif ${path} checksum 1' image`, error: /EBADMSG/ },
        { command: `debugfs -w -R 'clri ${path}' image`, error: /EUCLEAN/ },
      ] as const,
  },
  XFS: {
    make: "mkfs.xfs -q",
    damages: (path: string) =>
      [
        { command: `xfs_db -x image -c 'path ${path}' -c 'write -c core.size 5'`, error: /EUCLEAN/ },
        {
          command: `xfs_db -x image -c 'path ${path}' -c 'write -d core.mode 0'`,
          error: /is listed in its directory, but cannot be found/,
        },
      ] as const,
  },
};

const server = (dataDir: string): string => `synod server "my_addr:'$C1' my_paxos:'$P1' replica:'$P1' data_dir:'${dataDir}'"`;
const salvage = (from: string): string => `rm -rf saved; synod recover --salvage --from ${from} --to saved --address $P1 --yes`;
/** The state that a salvage has made, or why it has made none. */
const outcomeIn = (output: string): string | undefined =>
  output.includes("Made ")
    ? /Kept: everything up to slot \d+/.exec(output)?.[0]
    : /No sound snapshot|no sound part of its log/.exec(output)?.[0];

/** Leaves the image `sound`, with the directory of a server that was killed, and a copy of that in `copy`. */
async function fill(desk: Desk, make: string): Promise<void> {
  execFileSync("ip", ["link", "set", "lo", "up"]);
  await desk.run(`truncate -s 400M sound; ${make} sound; mkdir disk; mount -o loop sound disk`);
  desk.start(`env SYNOD_SNAPSHOT_EVERY_SLOTS=5 SYNOD_KEEP_SLOTS=2 ${server("disk/data")}`);
  await desk.shows("etcdctl put key-$RANDOM value; ls disk/data", /\.snap\n/);
  await desk.run("etcdctl put last value");
  await desk.stopAll();
  await desk.run("cp -a disk/data copy; umount disk");
}

for (const [kind, { make, damages }] of Object.entries(FILE_SYSTEMS)) {
  await networkTest(import.meta.url, `${kind}: a salvage goes on past each file that cannot be opened`, LIMITS, async () => {
    await using desk = await Desk.create();
    await fill(desk, make);
    const mountDamaged = (command: string, options: string) => desk.run(`cp sound image; ${command}; mount -o ${options} image disk`);
    const outcomes = new Set<string>();
    for (const name of (await desk.run("ls copy")).trim().split("\n")) {
      const expected = outcomeIn((await desk.attempt(`rm -rf less; cp -a copy less; rm less/${name}; ${salvage("less")}`)).stdout);
      ok(expected !== undefined, name);
      outcomes.add(expected);
      const [first, second] = damages(`/data/${name}`);
      for (const [{ command }, options] of [
        [first, "loop"],
        [second, "loop,ro"],
      ] as const) {
        await mountDamaged(command, options);
        const { stdout } = await desk.attempt(salvage("disk/data"));
        equal(outcomeIn(stdout), expected, `${command}, ${options}:\n${stdout}`);
        await desk.run("umount disk");
      }
    }
    match([...outcomes].join(), /Kept: /);

    for (const { command, error } of damages("/data/wal-00000001.log")) {
      await mountDamaged(command, "loop");
      const refusal = await desk.refused(server("disk/data"));
      match(refusal, error);
      match(refusal, /synod recover --salvage/);
      doesNotMatch(refusal, /start the server again|Unknown system error/);
      match(await desk.fails(salvage("disk/data").replace("--salvage", "")), /try: `synod recover --salvage`/);
      await desk.run("umount disk");
    }

    await mountDamaged(damages("/data")[0].command, "loop,ro");
    match(await desk.fails(salvage("disk/data")), /cannot list its files: E[A-Z]+: .*fsck or xfs_repair/s);
    await desk.run("umount disk");
  });
}

await networkTest(import.meta.url, "a read-only mount is salvaged, unless it shows a server that runs", LIMITS, async () => {
  await using desk = await Desk.create();
  await fill(desk, FILE_SYSTEMS.ext4.make);
  await desk.run("mount -o loop,ro sound disk");
  match(await desk.refused(server("disk/data")), /made read-only.*synod recover --salvage/s);
  const report = await desk.run(salvage("disk/data"));
  match(report, /is read without a lock \(.*EROFS.*Made /s);
  doesNotMatch(report, /can simply be started/);
  await desk.run("umount disk");

  desk.start(server("saved"));
  await desk.shows("etcdctl get last", /^last\nvalue\n$/);
  await desk.run("mount --bind -o ro saved disk");
  match(await desk.fails("synod recover --salvage --from disk --to other --address $P1 --yes"), /is in use by process \d+/);
  // A server without Unix sockets, or on another machine, shows only by its file lock.
  await desk.run("cp -a copy locked; umount disk; mount --bind -o ro locked disk");
  const recover = "synod recover --salvage --from disk --to other --address $P1 --yes";
  match(await desk.fails(`flock locked/lock.file ${recover}`), /is in use by another process/);
  match(await desk.run(recover), /is read without a lock.*Made /s);
  await desk.run("umount disk");
});
