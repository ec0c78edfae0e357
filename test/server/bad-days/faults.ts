/** Faults that last. Each acts on a process from outside, so it is the same for a Go program and for Node. */
import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { constants, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { KV } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { ApiCalls } from "../../support/api-client.ts";
import { ending, startProgram } from "../../support/processes.ts";
import { Relay } from "../../support/relay.ts";
import type { ServerProcess } from "../../support/server-process.ts";
import { pause, until } from "../../support/wait.ts";

/** Why this machine cannot delay a disk, or null. The probe attaches to a process that is not its child, as `delayDisk` does. */
export function whyNoStrace(): string | null {
  const { status, stderr } = spawnSync("sh", ["-c", "sleep 0.5 & strace -qq -e trace=none -p $!"], { encoding: "utf8" });
  return status === 0 ? null : stderr.trim();
}

/** Every system call that makes data durable takes `delayMs` longer. */
export async function delayDisk(servers: readonly ServerProcess[], delayMs: number): Promise<AsyncDisposable> {
  const pids = servers.map(({ pid }) => pid ?? assert.fail("the server runs"));
  const tracers = pids.map((pid) => {
    const calls = `fsync,fdatasync${syncsOnWrite(pid) ? ",pwrite64,pwritev" : ""}`;
    const inject = `inject=${calls}:delay_exit=${delayMs * 1000}`;
    return startProgram("strace", ["-f", "-qq", "-o", "/dev/null", "-e", `trace=${calls}`, "-e", inject, "-p", String(pid)]);
  });
  const isTraced = (pid: number): boolean =>
    readdirSync(`/proc/${pid}/task`).every((task) => /TracerPid:\s+[1-9]/.test(readFileSync(`/proc/${pid}/task/${task}/status`, "utf8")));
  await until("strace to attach", () => pids.every(isTraced) || null);
  return {
    async [Symbol.asyncDispose]() {
      await Promise.all(tracers.map((tracer) => tracer.kill() && ending(tracer)));
    },
  };
}

/** Whether the process has opened a file with O_DSYNC, whose writes are its syncs. Synod does on Linux. */
function syncsOnWrite(pid: number): boolean {
  const { stdout } = spawnSync("grep", ["-rhs", "^flags:", `/proc/${pid}/fdinfo`], { encoding: "utf8" });
  return (stdout.match(/\d+/g) ?? []).some((flags) => (Number.parseInt(flags, 8) & constants.O_DSYNC) !== 0);
}

/** Lets each server run for `runMs` of every `periodMs`, by SIGSTOP and SIGCONT. Their turns are spread evenly over the period. */
export function throttle(servers: readonly ServerProcess[], runMs: number, periodMs: number): Disposable {
  let turn = 0;
  let running: NodeJS.Timeout | undefined;
  const signalAll = (signal: NodeJS.Signals): void => {
    for (const server of servers) {
      server.signal(signal);
    }
  };
  signalAll("SIGSTOP");
  const turns = setInterval(() => {
    servers[turn++ % servers.length]?.signal("SIGCONT");
    running = setTimeout(() => signalAll("SIGSTOP"), runMs);
  }, periodMs / servers.length);
  return {
    [Symbol.dispose]() {
      clearInterval(turns);
      clearTimeout(running);
      signalAll("SIGCONT");
    },
  };
}

const FLOOD = { deadlineMs: 10_000, refusedPauseMs: 50 };
/** Half of the default quota: a fast machine must not run into that. */
const FLOOD_PUTS_MAX = 10_000;

/** Many writers put large values through all servers, each as fast as it is answered, for `forMs` at most. */
export async function flood(endpoints: readonly string[], forMs: number, { writers = 192, valueBytes = 100_000 } = {}): Promise<void> {
  const calls = new ApiCalls(endpoints);
  const value = Buffer.alloc(valueBytes, "flood");
  const endsAt = performance.now() + forMs;
  let puts = 0;
  const write = async (writer: number): Promise<void> => {
    while (performance.now() < endsAt && puts < FLOOD_PUTS_MAX) {
      if ((await calls.call(writer, KV.method.put, { key: Buffer.from(`flood/${writer}`), value }, FLOOD.deadlineMs)) === null) {
        await pause(FLOOD.refusedPauseMs);
      } else {
        puts++;
      }
    }
  };
  await Promise.all(Array.from({ length: writers }, (_, writer) => write(writer)));
  calls.close();
}

/** Puts a relay before each address that delays all bytes by `delayMs` in each direction. Returns the relays' addresses. */
export function slowLinks(addresses: readonly string[], delayMs: number): Promise<readonly string[]> {
  return Promise.all(
    addresses.map(async (address) => Object.assign(await Relay.to(address), { delayMs, requestDelayMs: delayMs }).endpoint),
  );
}

const DNS_HEADER_BYTES = 12;
const TYPE_A = 1;
/** RFC 1035 §4.1.3: the name of the question, type A, class IN, a TTL of 0, and 127.0.0.1. */
const LOOPBACK_RECORD = Buffer.from("c00c000100010000000000047f000001", "hex");

/** The only name server of a process in namespaces of its own. Every name is 127.0.0.1, until it is ignored. */
export class NameServer {
  private readonly ignored: string[] = [];

  static async start(folder: string): Promise<NameServer> {
    const server = new NameServer();
    const socket = createSocket("udp4");
    socket.on("message", (query, { port, address }) => {
      const response = server.respond(query);
      if (response !== null) {
        socket.send(response, port, address);
      }
    });
    await once(socket.bind(53, "127.0.0.1"), "listening");
    for (const [name, text] of Object.entries({ "resolv.conf": "nameserver 127.0.0.1\n", "nsswitch.conf": "hosts: files dns\n" })) {
      writeFileSync(join(folder, name), text);
      execFileSync("mount", ["--bind", join(folder, name), join("/etc", name)]);
    }
    return server;
  }

  /** Queries for this name get no response from now on. */
  ignore(name: string): void {
    this.ignored.push(name);
  }

  private respond(query: Buffer): Buffer | null {
    const labels: string[] = [];
    let at = DNS_HEADER_BYTES;
    for (let length = query.readUInt8(at++); length > 0; length = query.readUInt8(at++)) {
      labels.push(query.toString("latin1", at, at + length));
      at += length;
    }
    if (this.ignored.some((name) => labels.join(".").toLowerCase().startsWith(name))) {
      return null;
    }
    const records = query.readUInt16BE(at) === TYPE_A ? [LOOPBACK_RECORD] : [];
    const header = Buffer.from([...query.subarray(0, 2), 0x85, 0x80, 0, 1, 0, records.length, 0, 0, 0, 0]);
    return Buffer.concat([header, query.subarray(DNS_HEADER_BYTES, at + 4), ...records]);
  }
}
