/** The faults that people cause by hand: a network that is cut and joined again, and a disk that is slow but never lies. */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import type { PeerEvents, PeerNetwork } from "../../core/ports/peer-network.ts";
import { type Address, address } from "../../paxos/terms/ids.ts";
import type { Header, Message } from "../../paxos/terms/message.ts";
import { CutNetwork } from "./cut-network.ts";
import { NodeFileSystem } from "./node-file-system.ts";
import { SlowDisk } from "./slow-disk.ts";

const [a, b, c] = ["a:1", "b:1", "c:1"].map(address) as [Address, Address, Address];
const header = {} as Header;
const message = {} as Message;

/** Records its connections, and lets a test inject messages. */
class PlayedNetwork implements PeerNetwork {
  readonly batchBytes = (): number => Number.POSITIVE_INFINITY;
  readonly flow = () => ({ waitingBytes: 0, pendingBytes: 0, carriedBytes: 0, isFull: false, bytesASecond: Number.POSITIVE_INFINITY });
  readonly peers = new Set<Address>();
  events: PeerEvents | null = null;

  async start(peers: readonly Address[], events: PeerEvents): Promise<void> {
    this.events = events;
    for (const peer of peers) {
      this.peers.add(peer);
    }
  }

  dial(peer: Address): void {
    this.peers.add(peer);
  }

  forget(peer: Address): void {
    this.peers.delete(peer);
  }

  send(): void {}

  async stop(): Promise<void> {}
}

test("a server that is cut off has no stream to the others and does not hear them, until it is connected again", async () => {
  const inner = new PlayedNetwork();
  const network = new CutNetwork(inner);
  const heard: Address[] = [];
  const nothing = (): void => {};
  network.cutFrom([a]);
  await network.start([a, b], { onMessage: (peer) => heard.push(peer), onConnected: nothing, onGone: nothing, onRefused: nothing });
  network.dial(c);
  assert.deepEqual([...inner.peers], [b, c]);
  network.cutFrom([b, c]);
  assert.deepEqual([...inner.peers], [a]);
  for (const peer of [a, b, c]) {
    inner.events?.onMessage(peer, header, message);
  }
  assert.deepEqual(heard, [a], "the others may not know yet that they are cut off");
  network.forget(c);
  network.cutFrom([]);
  assert.deepEqual([...inner.peers], [a, b], "a member that has left stays away");
});

test("a slow disk takes its time for what must be on disk, and for nothing else", async () => {
  const folder = mkdtempSync(join(tmpdir(), "synod-slow-"));
  const disk = new SlowDisk(new NodeFileSystem());
  const timed = async (work: () => Promise<unknown>): Promise<number> => {
    const from = performance.now();
    await work();
    return performance.now() - from;
  };
  try {
    const file = await disk.open(join(folder, "log"), { mode: "create", durable: true });
    disk.delayMs = 30;
    const write = (): Promise<void> =>
      new Promise((resolve, reject) => file.write(0, Uint8Array.of(1, 2), (error) => (error === null ? resolve() : reject(error))));
    assert.ok((await timed(write)) >= 29);
    assert.ok((await timed(() => file.sync())) >= 29);
    assert.deepEqual(await file.read(0, 9), Uint8Array.of(1, 2));
    await file.close();
  } finally {
    rmSync(folder, { recursive: true });
  }
});
