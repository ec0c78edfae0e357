/**
 * etcd's Election service: a lock among clients whose holder, the leader, publishes a value. It has nothing to do with the coordinator.
 * A waiting call must never keep a value, which may be large.
 */

import type { MessageInitShape } from "@bufbuild/protobuf";
import { leaseId, NO_LEASE, type Operation, type Pair } from "../../../core/kv/model.ts";
import type { Reply } from "../../../core/kv/operations/reply.ts";
import type { ServerStream } from "../../../grpc/terms/service.ts";
import { Election, type LeaderKey, LeaderRequestSchema, LeaderResponseSchema } from "../../gen/etcd/election_pb.ts";
import { failureOf, serverStream } from "../../rpc/handlers.ts";
import { inSteps, LocalClient } from "../../rpc/local-client.ts";
import { pairsIn } from "../../rpc/long/forms.ts";
import { copyBytesMax, LongAnswer } from "../../rpc/long/long-answer.ts";
import { fixed, items, message as longMessage } from "../../rpc/long/parts.ts";
import { decode, encode } from "../../rpc/messages.ts";
import { checkName } from "../../rpc/request-bounds.ts";
import { type Rpc, streaming } from "../../rpc/rpc.ts";
import type { Failure } from "../../rpc/terms/failure.ts";
import type { Who } from "../../rpc/who.ts";
import { headerOf } from "../header.ts";
import type { StreamGuard } from "../stream-guard.ts";
import { applied, type Holder, KEY_SUFFIX_BYTES_MAX, LockQueue, lockDoor, lockRefusal, type Place, type Seen } from "./lock-queue.ts";
import { type LockOptions, leaseOrNew } from "./lock-service.ts";

type ElectionOptions = LockOptions & { readonly guard: StreamGuard };
type Backend = ElectionOptions["server"];
type Leader = { readonly pair: Pair; readonly revision: number };

/** The field `kv` of a LeaderResponse. */
const LEADER_PAIR = pairsIn(2);

/** Campaign, Proclaim, Leader, Observe and Resign. */
export function electionService(options: ElectionOptions): readonly Rpc[] {
  const { server, random } = options;
  const declare = inSteps(options);
  const lead = async (queue: LockQueue, entering: Promise<Place>) => {
    const place = await entering;
    await queue.awaitTurn(place);
    const { key, lease, createRevision, modRevision } = place;
    return { header: headerOf(server, modRevision), leader: { name: queue.name, key, rev: BigInt(createRevision), lease } };
  };
  const campaign = declare(Election.method.campaign, lockDoor("election/campaign"), (request, client) => {
    const queue = new LockQueue(client, request.name);
    const { value, lease: named } = request;
    return lead(
      queue,
      queue
        .admit("contender")
        .then(() => leaseOrNew(client, named, random))
        .then((lease) => queue.enter(lease, value)),
    );
  });
  const proclaim = declare(Election.method.proclaim, lockDoor("election/proclaim"), async ({ leader, value }, client) => {
    const reply = await asLeader(client, leader, ({ key, lease }) => ({
      kind: "put",
      key,
      value,
      lease: leaseId(lease),
      ignoreLease: lease === NO_LEASE,
    }));
    if (reply.kind !== "txn" || !reply.succeeded) {
      throw lockRefusal("election: not leader");
    }
    return { header: headerOf(server, reply.revision) };
  });
  const resign = declare(Election.method.resign, lockDoor("election/resign"), async ({ leader }, client) => {
    const { revision } = await asLeader(client, leader, ({ key }) => ({ kind: "deleteRange", key }));
    return { header: headerOf(server, revision) };
  });
  const leader = declare(Election.method.leader, lockDoor("election/leader"), async ({ name }, client) => {
    const queue = new LockQueue(client, name);
    await queue.admit("observer");
    const { pair, revision } = leaderIn(await queue.holder({ keysOnly: true }));
    return pinnedLeader(server, pair.key, revision) ?? copiedLeader(server, leaderIn(await queue.holder()));
  });
  const observing = serverStream((message, stream, who) => observe(options, message, stream, who));
  return [campaign, proclaim, resign, leader, streaming(Election.method.observe, lockDoor("election/observe"), observing)];
}

/** Runs an operation unless the leader's key was deleted since its campaign. */
function asLeader(client: LocalClient, leader: LeaderKey | undefined, operation: (leader: LeaderKey) => Operation): Promise<Reply> {
  if (leader === undefined) {
    throw lockRefusal('"leader" field must be provided');
  }
  checkName("leader.key", leader.key.length - KEY_SUFFIX_BYTES_MAX);
  const compares = [{ key: leader.key, target: "create", result: "equal", operand: leader.rev } as const];
  return applied(client, { kind: "txn", compares, success: [operation(leader)], failure: [] });
}

function leaderIn({ pair, revision }: Holder): Leader {
  if (pair === undefined) {
    throw lockRefusal("election: no leader");
  }
  return { pair, revision };
}

function copiedLeader(server: Backend, { pair, revision }: Leader): MessageInitShape<typeof LeaderResponseSchema> {
  return { header: headerOf(server, revision), kv: keyValueOf(pair) };
}

/** A LeaderResponse that leaves from the store; undefined if its revision has been compacted. */
function pinnedLeader(server: Backend, key: Uint8Array, revision: number): LongAnswer | undefined {
  const range = server.store.pinRange({ key, revision });
  if ("kind" in range) {
    return undefined;
  }
  const head = encode(LeaderResponseSchema, { header: headerOf(server, revision) });
  return new LongAnswer(server, range, longMessage([fixed(head), items(() => range.slices(), LEADER_PAIR)]));
}

/** False if the stream has no room. */
function sendLeader(server: Backend, stream: ServerStream, pair: Pair, revision: number): boolean {
  const answer = pair.value.length > copyBytesMax(stream) ? pinnedLeader(server, pair.key, revision) : undefined;
  if (answer === undefined) {
    return stream.send(encode(LeaderResponseSchema, copiedLeader(server, { pair, revision })));
  }
  const isTaken = stream.sendLong(answer);
  if (!isTaken) {
    answer.close();
  }
  return isTaken;
}

/** As `sendLeader` for a pair that was read without its value. Also false if the key has changed since. */
function sendFromStore(server: Backend, stream: ServerStream, pair: Pair, revision: number): boolean {
  const lent = server.store.peek(pair.key);
  return lent?.modRevision === pair.modRevision && sendLeader(server, stream, { ...lent, key: pair.key }, revision);
}

function observe(options: ElectionOptions, message: Uint8Array, stream: ServerStream, who: Who): void {
  const client = new LocalClient(options, who);
  const queue = new LockQueue(client, decode(LeaderRequestSchema, message).name);
  const end = ({ status, text, trailers }: Failure): void => {
    stream.end(status, text, trailers);
    client.cancel();
  };
  const report = async ({ pair, revision }: Holder): Promise<Seen> => {
    if (pair !== undefined) {
      while (!sendLeader(options.server, stream, pair, revision)) {
        await client.waitLong<void>((resolve) => stream.onDrain(resolve));
      }
    }
    return { key: pair?.key, revision };
  };
  // A crowd of observers reads at once, so a long value leaves from the store if the stream has room now.
  const reportNewest = async (): Promise<Seen> => {
    const { pair, revision } = await queue.holder({ keysOnly: true });
    const isReported = pair === undefined || sendFromStore(options.server, stream, pair, revision);
    return isReported ? { key: pair?.key, revision } : await queue.holder().then(report);
  };
  // Each holder passes through a function of its own: a suspended function keeps its temporary values too.
  const next = (seen: Seen): Promise<Seen> =>
    queue.holderAfter(seen).then((holder) => (holder === undefined ? reportNewest() : report(holder)));
  const follow = async (): Promise<never> => {
    await queue.admit("observer");
    let seen = await reportNewest();
    for (;;) {
      seen = await next(seen);
    }
  };
  options.guard.add(stream, end, { mayBeReopened: false }); // no library does that for an observer
  stream.onCancel(() => client.cancel());
  stream.sendHeaders();
  follow().catch((error: unknown) => end(failureOf(error)));
}

function keyValueOf({ createRevision, modRevision, version, ...rest }: Pair) {
  return { ...rest, createRevision: BigInt(createRevision), modRevision: BigInt(modRevision), version: BigInt(version) };
}
