/** A server with users, an audit log and a small heap, which takes single requests and tells what each has cost it. */
import { once } from "node:events";
import { connect } from "node:net";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { WebSocket } from "ws";
import { Auth, KV } from "../../../../src/api/gen/etcd/rpc_pb.ts";
import type { Rpc } from "../../../../src/api/rpc/rpc.ts";
import { secretOf } from "../../../../src/grpc/tls/secret.ts";
import { withCluster } from "../../../support/cluster.ts";
import { openHttp } from "../../../support/http-ask.ts";
import { SECRET } from "../../../support/processes.ts";
import { within } from "../../../support/wait.ts";
import { addUser, tokenOf } from "../../rights/people.ts";
import { Visitor } from "../../rights/visitor.ts";
import type { Cost } from "./probe.ts";

export type Transport = "gRPC" | "JSON" | "WebSocket";
export type Ask = { readonly rpc: Rpc; readonly transport: Transport; readonly body: Buffer; readonly isPrivileged: boolean };
/** Makes a call, and waits for its first answer. */
export type Measure = (ask: Ask) => Promise<Cost & { readonly answer: string }>;

/** As in a container of 256 MiB. */
const NODE_FLAGS = [
  "--max-old-space-size=128",
  "--max-semi-space-size=8",
  "--expose-gc",
  `--import=${new URL("probe.ts", import.meta.url)}`,
];
/** A snapshot that the server takes by itself is no cost of the request beside it. */
const SETTINGS = { bcrypt_cost: 4, snapshot_every_bytes: 2 ** 40 };
/** A stream may have nothing to say, and a lock may be taken. A server that still works on the request then answers the probe later. */
const SILENCE_MS = 200;
const waitMsOf = ({ kind, path }: Rpc): number => (kind === "streaming" || /\/(Lock|Campaign)$/.test(path) ? SILENCE_MS : 30_000);

/** A privileged caller is root on the port for clients, and has the secret on the other. */
export function withTarget(port: "client" | "paxos", work: (measure: Measure) => Promise<void>): Promise<void> {
  let probe = "";
  let audit = "";
  const commandOf = ([node = "", ...rest]: readonly string[]) => [
    "env",
    `COST_PROBE=${probe}`,
    `SYNOD_AUDIT_LOG=${audit}`,
    node,
    ...NODE_FLAGS,
    ...rest,
  ];
  return withCluster({ size: 1, starts: false, settings: SETTINGS, commandOf }, async (cluster) => {
    [probe, audit] = [join(cluster.folder, "probe"), join(cluster.folder, "audit")];
    const server = cluster.server(0);
    server.start();
    await cluster.awaitVoters([0]);
    const nobody = new Visitor(server.clientAddress);
    await addUser(nobody, "root");
    // Code is loaded once, and the buffers of the log and the index grow once.
    const key = new Uint8Array(1_570_000).fill(1);
    await nobody.json(KV.method.put, { key }, "/v3/kv/put");
    // The store must be empty again, or a snapshot's cost would be that of its answer.
    await nobody.call(KV.method.deleteRange, { key });
    const { header } = await nobody.call(KV.method.put, { key: key.subarray(0, 1) });
    await nobody.call(KV.method.compact, { revision: header?.revision ?? 0n });
    await nobody.call(Auth.method.authEnable, {});
    const address = port === "client" ? server.clientAddress : server.paxosAddress;
    const security = { kind: "secret", secrets: [secretOf(Buffer.from(SECRET, "hex"))] } as const;
    const takeCost = () => json(connect(probe)) as Promise<Cost>;
    const token = await tokenOf(nobody, "root");
    nobody.close();
    await work(async ({ rpc, transport, body, isPrivileged }) => {
      const visitor = new Visitor(address, isPrivileged ? (port === "client" && rpc.access !== "owner" ? { token } : { security }) : {});
      await takeCost();
      const answer = await within("an answer", SENDERS[transport](visitor, { address, rpc, body })).finally(() => visitor.close());
      return { ...(await takeCost()), answer: answer.slice(0, 80) };
    });
  });
}

type Call = { readonly address: string; readonly rpc: Rpc; readonly body: Buffer };

const SENDERS: Record<Transport, (visitor: Visitor, call: Call) => Promise<string>> = {
  gRPC: ({ channel, metadata }, { rpc, body }) =>
    new Promise((resolve) => {
      const call = channel.open(
        rpc.path,
        { onMessage: () => resolve("served"), onEnd: ({ statusMessage }) => resolve(statusMessage) },
        { metadata, timeoutMs: waitMsOf(rpc) },
      );
      call.send(body);
      call.halfClose();
    }),
  async JSON({ credentials: { token } }, { address, rpc, body }) {
    const headers = { ...(token && { authorization: token }), "grpc-timeout": `${waitMsOf(rpc)}m` };
    const answer = await openHttp(address, rpc.routes[0] ?? "", body.toString(), { headers });
    let first = "";
    for await (const chunk of answer) {
      first = String(chunk);
      break;
    }
    return answer.statusCode === 200 ? "served" : first;
  },
  async WebSocket({ credentials: { token } }, { address, rpc, body }) {
    const socket = new WebSocket(`ws://${address}${rpc.routes[0]}`, token === undefined ? [] : ["Bearer", token]);
    const answer = new Promise((resolve) => socket.on("message", resolve).on("close", resolve).on("error", resolve));
    await once(socket, "open");
    await new Promise((resolve) => socket.send(body, { binary: false }, resolve));
    const timer = setTimeout(() => socket.close(), SILENCE_MS);
    const first = String(await answer);
    clearTimeout(timer);
    socket.terminate();
    return first;
  },
};
