/**
 * A name server with A and SRV records (RFC 1035, 2782), for the body of a `networkTest`. Every program in that test's namespaces
 * asks it, etcd included. It runs in the test's process, so the test must not block while a program waits for an answer.
 */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { readlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

const HEADER_BYTES = 12;
const TYPE = { a: 1, srv: 33 };
const CLASS_INTERNET = 1;
/** An authoritative response of a server that offers recursion. */
const RESPONSE = 0x8580;
const CODE = { ok: 0, SERVFAIL: 2, noSuchName: 3, REFUSED: 5 };
/** A compressed name that points to that of the question. */
const ASKED_NAME = 0xc000 + HEADER_BYTES;

/** By name: IPv4 addresses for A records and `host:port` for SRV records, or an error in place of an answer. */
export type Zone = Record<string, readonly string[] | "SERVFAIL" | "REFUSED">;

export type DnsServer = {
  /** May be changed or replaced at any time. */
  zone: Zone;
  /** The names of all questions so far. */
  readonly asked: string[];
  close(): void;
};

/** Brings loopback up, and serves `zone` at the IP address `at`. The server does not keep the process alive. */
export async function startDnsServer(zone: Zone, at = "127.0.0.1"): Promise<DnsServer> {
  for (const kind of ["mnt", "net"]) {
    assert.notEqual(readlinkSync(`/proc/self/ns/${kind}`), readlinkSync(`/proc/${process.ppid}/ns/${kind}`), "only within a networkTest");
  }
  const file = join(tmpdir(), "resolv.conf");
  writeFileSync(file, `nameserver ${at}\nsearch test\n`);
  execFileSync("mount", ["--bind", file, "/etc/resolv.conf"]);
  execFileSync("ip", ["link", "set", "lo", "up"]);
  const socket = createSocket("udp4");
  const server: DnsServer = { zone, asked: [], close: () => socket.close() };
  socket.on("message", (query, { port, address }) => socket.send(answer(server, query), port, address));
  await once(socket.bind(53, at), "listening");
  socket.unref();
  return server;
}

function answer({ zone, asked }: DnsServer, query: Buffer): Buffer {
  const labels: string[] = [];
  let at = HEADER_BYTES;
  for (let length = query.readUint8(at++); length > 0; length = query.readUint8(at++)) {
    labels.push(query.toString("latin1", at, at + length));
    at += length;
  }
  const name = labels.join(".").toLowerCase();
  asked.push(name);
  const type = query.readUint16BE(at);
  const entry = zone[name];
  const code = entry === undefined ? CODE.noSuchName : typeof entry === "string" ? CODE[entry] : CODE.ok;
  const records = (typeof entry === "object" ? entry : []).map(recordOf).filter((record) => record.type === type);
  return Buffer.concat([
    words(query.readUint16BE(0), RESPONSE | code, 1, records.length, 0, 0),
    query.subarray(HEADER_BYTES, at + 4),
    ...records.flatMap(({ data }) => [words(ASKED_NAME, type, CLASS_INTERNET, 0, 0, data.length), data]),
  ]);
}

function recordOf(text: string): { readonly type: number; readonly data: Buffer } {
  const [host = "", port] = text.split(":");
  if (port === undefined) {
    return { type: TYPE.a, data: Buffer.from(host.split(".").map(Number)) };
  }
  const labels = [...host.split(".").filter(Boolean), ""].flatMap((label) => [Buffer.of(label.length), Buffer.from(label)]);
  return { type: TYPE.srv, data: Buffer.concat([words(0, 0, Number(port)), ...labels]) };
}

function words(...values: readonly number[]): Buffer {
  return Buffer.from(values.flatMap((value) => [value >> 8, value & 0xff]));
}
