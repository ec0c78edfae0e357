/** Lookups with resolvers played by the test, and one in a real process. */
import { deepEqual, equal, ok, rejects } from "node:assert/strict";
import { test } from "node:test";
import { inProcess, sharedLookUp } from "./name-lookup.ts";

const FOUND = [{ address: "192.0.2.1", family: 4 }];

/** Names that begin with "dead" have no answer until `giveUp`. */
function resolvers(slowMs?: number) {
  const seen: string[] = [];
  const waiting: (() => void)[] = [];
  const way = (where: string) => (host: string) => {
    seen.push(`${where} ${host}`);
    return new Promise<typeof FOUND>((resolve, reject) =>
      host.startsWith("dead") ? waiting.push(() => reject(new Error("EAI_AGAIN"))) : resolve(FOUND),
    );
  };
  const giveUp = () => waiting.splice(0).map((fail) => fail());
  return { seen, giveUp, lookUp: sharedLookUp({ inThread: way("thread"), inProcess: way("process") }, slowMs) };
}

test("a name has one lookup at a time, and two dead names do not block a third", async () => {
  const { seen, lookUp } = resolvers();
  for (const host of ["dead1", "dead1", "dead2", "dead2"]) {
    void lookUp(host);
  }
  equal(await lookUp("alive"), FOUND);
  deepEqual(seen, ["thread dead1", "thread dead2", "process alive"]);
});

test("many healthy names need no process", async () => {
  const { seen, lookUp } = resolvers();
  await Promise.all(["a", "b", "c", "d", "e", "f"].map(lookUp));
  deepEqual(new Set(seen.map((line) => line.split(" ")[0])), new Set(["thread"]));
});

test("a name that was slow leaves the threads to others", async () => {
  const { seen, lookUp, giveUp } = resolvers(0);
  const first = lookUp("dead");
  giveUp();
  await rejects(first, /EAI_AGAIN/);
  void lookUp("dead");
  deepEqual(seen, ["thread dead", "process dead"]);
});

test("a process finds what the hosts file says", async () => {
  ok((await inProcess("localhost")).some(({ address }) => address === "127.0.0.1" || address === "::1"));
});
