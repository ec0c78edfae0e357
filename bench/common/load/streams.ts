/** Long streams of the load generator, by the servers' own gRPC client: the same one for all systems. */
import type { Channel } from "../../../src/grpc/channel.ts";
import { connect } from "../../../src/grpc/client.ts";
import type { Job } from "./job.ts";
import { CLIENT_PAIR } from "./socket.ts";
import { SILENCE_MS, type Tally } from "./tally.ts";

const HOST = "127.0.0.1";
const ANYONE = { kind: "certificate", trustsAnyone: true, own: CLIENT_PAIR } as const;

/** `count` connections, spread over the job's ports. Losing one fails the job. */
export function openChannels({ ports, isEncrypted }: Job, count: number, tally: Tally): Channel[] {
  const events = {
    onConnected: () => {},
    onRefused: () => tally.fail("the server refused a connection"),
    onClosed: (reason: string) => tally.fail(reason),
  };
  const options = { host: HOST, security: isEncrypted ? ANYONE : undefined, connectTimeoutMs: SILENCE_MS };
  return Array.from({ length: count }, (_, i) => connect({ ...options, port: ports[i % ports.length] as number }, events));
}
