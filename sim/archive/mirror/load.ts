/** The clients of the source: few keys that come and go, leases, and now and then a revision that fits no plain transaction. */
import { leaseId, type Operation, prefixEnd } from "../../../src/core/kv/model.ts";
import { bytes } from "../../../src/core/kv/testing/kit.ts";
import type { Stage } from "./stage.ts";

/** Two groups of this size exceed the limit of a transaction. */
const GROUP = 66;

export async function keepWriting(stage: Stage): Promise<never> {
  const { world, source } = stage;
  const ttls = world.pick([
    [60, 600],
    [15, 60],
    [4, 15],
  ]);
  for (let id = 1n; ; await world.pause(world.chance(0.5) ? 1 : world.int(1, 1200))) {
    const { store } = source;
    if (source.hasQuorum && !store.isFenced) {
      const [dice, lease] = [world.int(0, 100), world.pick([0n, ...store.leases.keys()])];
      if (dice < 8) {
        stage.grant(source, id++, world.pick(ttls));
      } else if (dice < 12 && lease !== 0n) {
        stage.revoke(source, lease);
      } else {
        store.apply({ kind: "txn", compares: [], success: operationsOf(stage, lease), failure: [] }, "client");
      }
      // The holders of the other leases have died.
      [...store.leases.keys()].filter((held) => held % 4n !== 0n).forEach(store.renew, store);
    }
  }
}

function operationsOf({ world }: Stage, lease: bigint): readonly Operation[] {
  const put = (key: string, id = 0n): Operation => ({
    kind: "put",
    key: bytes(key),
    value: bytes(`${world.int(0, 99)}`),
    lease: leaseId(id),
  });
  const clear = (prefix: string): Operation => ({ kind: "deleteRange", key: bytes(prefix), rangeEnd: prefixEnd(bytes(prefix)) });
  const group = (name: string): Operation => {
    const success = Array.from({ length: GROUP }, (_, at) => put(`many/${name}${at}`, lease));
    return { kind: "txn", compares: [], success, failure: [] };
  };
  const [dice, key] = [world.int(0, 100), world.int(0, 3)];
  if (dice < 6) {
    return dice < 2 ? [group("a"), group("b")] : [clear("many/")];
  }
  if (dice < 35) {
    return [clear(dice < 30 ? `a/${key}` : "b/")];
  }
  return dice < 75 ? [put(`a/${key}`)] : [put(`b/${key}`, lease), clear(`a/${key}`), put(`c/${key}`)];
}
