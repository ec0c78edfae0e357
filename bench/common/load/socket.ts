/** Sockets of the load generator, in plain text and by TLS. Both read as cheaply as Node can, and neither checks the server. */
import { readFileSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import { pemPath } from "../../../test/support/measured.ts";

const HOST = "127.0.0.1";
const READ_BYTES = 256 * 1024;
/** All connections read into the same bytes: each chunk is dealt with before the next is read. */
const shared = Buffer.allocUnsafeSlow(READ_BYTES);

export const CLIENT_PAIR = { cert: readFileSync(pemPath("client"), "utf8"), key: readFileSync(pemPath("client-key"), "utf8") };

export function openPlain(port: number, onBytes: (bytes: Buffer) => void): Socket {
  const callback = (count: number): boolean => {
    onBytes(shared.subarray(0, count));
    return true;
  };
  return connect({ host: HOST, port, noDelay: true, onread: { buffer: shared, callback } });
}

export function openEncrypted(port: number, onBytes: (bytes: Buffer) => void): Socket {
  const socket = connectTls({ host: HOST, port, ALPNProtocols: ["h2"], rejectUnauthorized: false, ...CLIENT_PAIR });
  return socket.setNoDelay(true).on("data", onBytes);
}
