/**
 * A replica among servers that say anything (PROTOCOL §1.10, invariant 47): members that lie within the form, recorded messages again, bits
 * that flip on the way, and strangers. Nothing may end it, in this life or a later one on the same disk. Strangers change nothing on it.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { MalformedBytes } from "../base/bytes.ts";
import { nextChance, nextInt, type Prng, seedPrng } from "../base/prng.ts";
import { SLOW, sized } from "../base/testing/run-settings.ts";
import { decodeEnvelope, type Envelope, encodeEnvelope, MESSAGE_KIND } from "./codec/message-codec.ts";
import { genesisConfiguration } from "./terms/configuration.ts";
import { type Address, address, clusterId, diskId, replicaId, SLOT_ZERO } from "./terms/ids.ts";
import { EMPTY_BEGINNING, type Header, type Message, PEER_VERSION } from "./terms/message.ts";
import { applyRecord, emptyDurable } from "./terms/record.ts";
import { lie, pick } from "./testing/liar.ts";
import { randomHeader, randomMessage } from "./testing/random-message.ts";
import { Victim } from "./testing/victim.ts";

const SEEDS = sized({ short: 40, full: 100 });
const STEPS = 400;
const NAMES = ["n1:1", "n2:1", "n3:1"].map(address);
const MEMBERS = NAMES.map((named, i) => ({ address: named, diskId: diskId(`${i + 1}`.repeat(32)) }));
const [SELF = NAMES[0] as Address] = NAMES;
const HOME = { clusterId: clusterId(5n), lineage: { number: 1, random: 6n } };
const KINDS = Object.keys(MESSAGE_KIND) as Message["kind"][];

/** n1 of three, as a member of a cluster or on an empty disk. */
function victimOf(prng: Prng, isMember: boolean): Victim {
  const disk = emptyDurable(diskId("1".repeat(32)));
  if (isMember) {
    applyRecord(disk, { kind: "identity", ...HOME, replica: replicaId(1), configuration: genesisConfiguration(MEMBERS) });
  }
  const times = { pingMs: 100, grantMs: 600, suspectMs: 600, removeAfterMs: 5000, stableMs: 3000 };
  const sizes = {
    windowSlots: 4,
    windowBytes: 5000,
    keepSlots: 3,
    keepBytes: 5000,
    minVoters: 1,
    build: { version: "test", levelMax: PEER_VERSION },
    quorum: "shrinking",
  } as const;
  return new Victim(
    prng,
    { ...times, ...sizes, address: SELF, label: { name: "", clientAddress: "" }, list: NAMES, join: [], electable: true, seed: 1 },
    disk,
  );
}

type Said = { readonly address: Address; readonly bytes: Uint8Array };

/** One more message on the wire of a cluster whose other members lie. */
function drawLie(prng: Prng, victim: Victim, past: readonly Said[]): Said {
  if (past.length > 0 && nextChance(prng, 0.3)) {
    const said = pick(prng, past);
    const bytes = said.bytes.slice();
    if (nextChance(prng, 0.5)) {
      const at = nextInt(prng, 0, bytes.length);
      bytes[at] = (bytes[at] ?? 0) ^ (1 << nextInt(prng, 0, 8));
    }
    return { address: said.address, bytes };
  }
  const index = nextInt(prng, 1, NAMES.length);
  const from = NAMES[index] as Address;
  const peer = victim.state.peers.get(from);
  const header: Header = { ...HOME, from: replicaId(index + 1), epoch: 1 };
  const isGreeting = peer === undefined || peer.hello === null || nextChance(prng, 0.02);
  const message = isGreeting ? hello(index) : lie(prng, victim.state, peer);
  return { address: from, bytes: encodeEnvelope(header, message) };
}

function hello(index: number): Message {
  const { address: own, diskId: disk } = MEMBERS[index] as (typeof MEMBERS)[number];
  const told = { label: { name: "", clientAddress: "" }, list: NAMES, decided: SLOT_ZERO, highestRound: 1 };
  return { kind: "hello", peerVersion: PEER_VERSION, diskId: disk, boot: 1, beginning: EMPTY_BEGINNING, address: own, ...told };
}

/** Hands it over as the network would: what is malformed ends there. */
function hear(victim: Victim, { address: from, bytes }: Said): void {
  const envelope = decode(bytes);
  if (envelope !== null) {
    victim.hear(from, envelope.header, envelope.message);
  }
}

function decode(bytes: Uint8Array): Envelope | null {
  try {
    return decodeEnvelope(bytes);
  } catch (error) {
    assert.ok(error instanceof MalformedBytes, error instanceof Error ? error.stack : String(error));
    return null;
  }
}

test("members that lie end no server, and leave it a disk that it starts on", SLOW, () => {
  const seen = new Set<string>();
  for (let seed = 1; seed <= SEEDS; seed++) {
    const prng = seedPrng(seed);
    const victim = victimOf(prng, nextChance(prng, 0.8));
    const past: Said[] = [];
    for (let i = 0; i < STEPS && !victim.hasHalted; i++) {
      const said = drawLie(prng, victim, past);
      past.push(said);
      try {
        hear(victim, said);
        victim.live();
      } catch (error) {
        throw new Error(`seed ${seed}, step ${i}`, { cause: error });
      }
    }
    for (const what of [...victim.state.refused.keys(), ...victim.seen]) {
      seen.add(what);
    }
  }
  const due = ["sender", "unasked", "ballot", "round", "apply commands", "apply configuration", "coordinates", "storeChunk", "trim"];
  assert.deepEqual(
    due.filter((what) => !seen.has(what)),
    [],
    "the lies get deep into the rules",
  );
});

test("strangers change nothing on a disk", () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const prng = seedPrng(seed);
    const victim = victimOf(prng, true);
    const { boot: _, ...before } = victim.state.durable;
    for (let i = 0; i < STEPS; i++) {
      const kind = pick(prng, KINDS);
      const message = randomMessage(prng, kind);
      const from = nextChance(prng, 0.5) ? pick(prng, NAMES.slice(1)) : address(`s${nextInt(prng, 1, 99)}:1`);
      hear(victim, { address: from, bytes: encodeEnvelope(randomHeader(prng), message) });
    }
    const { boot: __, ...after } = victim.state.durable;
    assert.deepEqual(after, before, `seed ${seed}`);
  }
});
