/** What the crowd does. A case fails unless every client gets every pair or event. */
import { equal } from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import type { Servers, Status } from "../../test/support/stores.js";
import type { CrowdClient, Keys } from "./clients.js";

const KEYS = 2000;
const VALUE_BYTES = 1000;
const SMALL_VALUE_BYTES = 10;
const PACED_PUTS = 200;
const PUT_INTERVAL_MS = 20;
const PUTS_AT_ONCE = 20;

export type Scene = { readonly servers: Servers; readonly clients: readonly CrowdClient[]; readonly prefix: string };

export type Case = {
  readonly name: string;
  readonly title: string;
  /** Sets the scene, and returns the work that is measured. */
  readonly prepare: (scene: Scene) => Promise<() => Promise<unknown>>;
};

export const CASES: readonly Case[] = [
  {
    name: "puts",
    title: "all watch a prefix that gets 200 puts of 1 KB, 50 a second",
    prepare: async (scene) => {
      const watches = await watchAll(scene);
      const write = (): Promise<unknown> =>
        Promise.all(Array.from({ length: PACED_PUTS }, (_, i) => sleep(i * PUT_INTERVAL_MS).then(() => put(scene, i, VALUE_BYTES))));
      return () => Promise.all([write(), ...watches.map((watch) => expect(watch, PACED_PUTS))]);
    },
  },
  {
    name: "delete",
    title: "all watch a delete of 2,000 small keys",
    prepare: async (scene) => {
      await fill(scene, SMALL_VALUE_BYTES);
      const watches = await watchAll(scene);
      const { key, rangeEnd } = keysOf(scene);
      const request = { key: key.toString("base64"), range_end: rangeEnd.toString("base64") };
      return () => Promise.all([scene.servers.ask(0, "kv/deleterange", request), ...watches.map((watch) => expect(watch, KEYS))]);
    },
  },
  {
    name: "resume",
    title: "all resume a watch from 2,000 puts of 1 KB ago",
    prepare: async (scene) => {
      const { header } = await scene.servers.ask<Status>(0, "maintenance/status");
      await fill(scene, VALUE_BYTES);
      return () => Promise.all(scene.clients.map((client) => expect(client.watch(keysOf(scene), Number(header.revision) + 1), KEYS)));
    },
  },
  {
    name: "list",
    title: "all list 2,000 keys of 1 KB",
    prepare: async (scene) => {
      await fill(scene, VALUE_BYTES);
      return () => Promise.all(scene.clients.map((client) => expect(client.list(keysOf(scene)), KEYS)));
    },
  },
];

function keysOf({ prefix }: Scene): Keys {
  return { key: Buffer.from(`${prefix}/`), rangeEnd: Buffer.from(`${prefix}0`) };
}

function put({ servers, prefix }: Scene, index: number, bytes: number): Promise<unknown> {
  return servers.ask(0, "kv/put", { key: btoa(`${prefix}/${index}`), value: btoa("v".repeat(bytes)) });
}

async function fill(scene: Scene, valueBytes: number): Promise<void> {
  for (let from = 0; from < KEYS; from += PUTS_AT_ONCE) {
    await Promise.all(Array.from({ length: PUTS_AT_ONCE }, (_, i) => put(scene, from + i, valueBytes)));
  }
}

/** Resolves once all watches are created. */
async function watchAll(scene: Scene): Promise<readonly AsyncGenerator<number>[]> {
  const watches = scene.clients.map((client) => client.watch(keysOf(scene), 0));
  await Promise.all(watches.map((watch) => watch.next()));
  return watches;
}

/** The call stays open, so that its end is not measured. */
async function expect(counts: AsyncGenerator<number>, total: number): Promise<void> {
  let got = 0;
  while (got < total) {
    const next = await counts.next();
    equal(next.done, false, `the answer ended after ${got} of ${total} pairs or events`);
    got += next.value;
  }
  equal(got, total);
}
