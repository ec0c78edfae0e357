/** Puts the TCP streams between servers on `Links`. It needs Linux but no privileges, and has neither packet loss nor slow start. */
import { once } from "node:events";
import { readdirSync, readFileSync, readlinkSync } from "node:fs";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { splitAddress } from "../../../src/base/address.ts";
import type { ServerProcess } from "../server-process.ts";
import type { Link, Links } from "./links.ts";

/** A sender is read no further while its link has this much to send, or its receiver this much to read. */
const QUEUE_MS = 20;
const UNREAD_BYTES_MAX = 4 * 2 ** 20;

/** Returns the addresses at which the servers must dial each other. The relay does not keep the process alive. */
export function relayStreams(servers: readonly ServerProcess[], links: Links): Promise<readonly string[]> {
  const listen = async ({ index, paxosAddress }: ServerProcess): Promise<string> => {
    const listener = createServer({ noDelay: true }, (caller) => {
      const from = ownerOf(caller, servers);
      const [there, back] = [links.between(from, index), links.between(index, from)];
      if (there === undefined || back === undefined) {
        caller.destroy();
        return;
      }
      const called = connect({ ...splitAddress(paxosAddress), noDelay: true });
      pass(caller, there, called);
      pass(called, back, caller);
    });
    await once(listener.listen(0, "127.0.0.1").unref(), "listening");
    return `127.0.0.1:${(listener.address() as AddressInfo).port}`;
  };
  return Promise.all(servers.map(listen));
}

function pass(from: Socket, link: Link, to: Socket): void {
  const resume = (): void => void (to.writableLength > UNREAD_BYTES_MAX && !to.destroyed ? setTimeout(resume, 1) : from.resume());
  from.on("data", (bytes) => {
    link.carry(bytes.length, () => to.write(bytes));
    if (link.queueMs > QUEUE_MS || to.writableLength > UNREAD_BYTES_MAX) {
      from.pause();
      setTimeout(resume, Math.max(1, link.queueMs - QUEUE_MS));
    }
  });
  from.on("error", () => undefined); // "close" follows
  from.on("close", () => link.carry(0, () => to.end()));
}

/** The index of the server that holds the other end, or -1. All call from one address, so only the kernel can tell. */
function ownerOf({ remotePort = 0, localPort = 0 }: Socket, servers: readonly ServerProcess[]): number {
  const hex = (port: number): string => port.toString(16).padStart(4, "0");
  const established = new RegExp(`:${hex(remotePort)} \\w+:${hex(localPort)} 01(?: +\\S+){5} +(\\d+)`, "i");
  const socket = `socket:[${established.exec(readFileSync("/proc/net/tcp", "latin1"))?.[1]}]`;
  return servers.findIndex(({ pid }) =>
    unlessGone(() => readdirSync(`/proc/${pid}/fd`))?.some((fd) => unlessGone(() => readlinkSync(`/proc/${pid}/fd/${fd}`)) === socket),
  );
}

function unlessGone<T>(read: () => T): T | null {
  try {
    return read();
  } catch {
    return null;
  }
}
