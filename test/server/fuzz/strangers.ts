/**
 * Rounds of strangers at the ports of a running cluster: they know no secret, and say anything. Beside them a client writes and reads: it
 * must be served, and find all that it was told. At my_paxos nothing that they say may change the store; nowhere may it change the members.
 */
import { type Duplex, finished } from "node:stream";
import { fromBinary } from "@bufbuild/protobuf";
import type { StatusResponse } from "../../../src/api/gen/admin_pb.ts";
import { RegisterSessionResponseSchema } from "../../../src/api/gen/keyvaluestore_pb.ts";
import { splitAddress } from "../../../src/base/address.ts";
import { nextChance, nextInt, type Prng } from "../../../src/base/prng.ts";
import { openSocket, type Security } from "../../../src/grpc/tls/client.ts";
import { secretOf } from "../../../src/grpc/tls/secret.ts";
import { dial } from "../../support/byte-stream.ts";
import { RawChannel } from "../../support/grpc-call.ts";
import { SECRET } from "../../support/processes.ts";
import { within } from "../../support/wait.ts";
import { drawSpeech } from "./noise.ts";
import { inLanes, type RoundOptions, type Seen } from "./round.ts";
import { say } from "./speech.ts";
import type { Watched } from "./watch.ts";
import { Witness } from "./witness.ts";

const REGISTER = "/keyvaluestore.KeyValueStore/RegisterSession";

export type Port = "my_addr" | "my_paxos";

/** A wrong secret; a wrong one that bears the name of the right one; no secret at all. */
const FALSE_PROOFS: readonly Security[] = [
  { kind: "secret", secrets: [secretOf(Buffer.alloc(32, 1))] },
  { kind: "secret", secrets: [{ key: Buffer.alloc(32, 1), fingerprint: secretOf(Buffer.from(SECRET, "hex")).fingerprint }] },
  { kind: "certificate", trustsAnyone: true },
];

/** One round. The watched cluster runs before and after it: what grows slowly is seen over many rounds. */
export async function strangersAt(port: Port, { cluster, watch }: Watched, options: RoundOptions): Promise<Seen> {
  const { seed, journal } = options;
  const before = await cluster.awaitEqual();
  const session = await openSession(cluster.server(0).clientAddress);
  const witness = new Witness(cluster, `witness-${seed}`);
  let answered = 0;
  const problems = [
    ...(await inLanes(options, async (prng) => {
      const server = cluster.server(nextInt(prng, 0, cluster.servers.length));
      const address = port === "my_addr" ? server.clientAddress : server.paxosAddress;
      if (port === "my_paxos" && nextChance(prng, 0.2)) {
        return knock(prng, address, (what) => journal.note(address, { what, pieces: [] }));
      }
      const speech = drawSpeech(prng, session);
      journal.note(address, speech);
      const bytes = await say(await dial(address), speech);
      answered += bytes > 0 ? 1 : 0;
      return null;
    })),
  ];
  const { problems: wrong, present } = await witness.judge();
  const after = await cluster.awaitEqual();
  problems.push(...wrong, ...membersChanged(before, after));
  const applied = Number(after.revision - before.revision);
  if (port === "my_paxos" && applied !== present) {
    problems.push(`${applied} writes were applied, of which ${present} are the well-behaved client's`);
  }
  const { grownMib, problems: found } = await watch.look();
  return { answered, writes: witness.writes, grownMib, problems: [...found, ...problems] };
}

/** A session as any client gets one. */
async function openSession(address: string): Promise<Uint8Array> {
  const channel = new RawChannel(address);
  const { bytes } = await channel.call(REGISTER, new Uint8Array(0));
  channel.close();
  return fromBinary(RegisterSessionResponseSchema, bytes).session;
}

/** Tries to prove what is not true; a sentence if a server believes it. */
async function knock(prng: Prng, address: string, note: (what: string) => void): Promise<string | null> {
  const proof = nextInt(prng, 0, FALSE_PROOFS.length);
  const what = ["a wrong secret", "a wrong secret under the right name", "no secret, by TLS"][proof] ?? "";
  note(what);
  const { host, port } = splitAddress(address);
  const socket = openSocket(host, port, FALSE_PROOFS[proof]);
  const isIn = await within(`an answer to ${what}`, ending(socket));
  socket.destroy();
  return isIn ? `${address} let in a caller with ${what}` : null;
}

/** Whether the handshake was accepted. */
function ending(socket: Duplex): Promise<boolean> {
  return new Promise((resolve) => {
    socket.once("secureConnect", () => resolve(true));
    finished(socket, () => resolve(false));
  });
}

function membersChanged(before: StatusResponse, after: StatusResponse): readonly string[] {
  const [old, now] = [before, after].map(({ clusterId, configuration }) => `${configuration?.epoch} of cluster ${clusterId}`);
  return old === now ? [] : [`the configuration was ${old}, and is ${now}`];
}
