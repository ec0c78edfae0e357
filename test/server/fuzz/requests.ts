/** Random requests of the methods in proto/: mostly of the right form, with the values that programs forget. */
import { type DescField, type DescMessage, type DescMethod, ScalarType } from "@bufbuild/protobuf";
import { BinaryWriter, WireType } from "@bufbuild/protobuf/wire";
import { Admin } from "../../../src/api/gen/admin_pb.ts";
import { Election } from "../../../src/api/gen/etcd/election_pb.ts";
import { Lock } from "../../../src/api/gen/etcd/lock_pb.ts";
import { Auth, Cluster, Maintenance } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { KeyValueStore, MultiPaxos } from "../../../src/api/gen/keyvaluestore_pb.ts";
import { nextChance, nextInt, nextU32, type Prng } from "../../../src/base/prng.ts";
import { randomBytes } from "../../../src/base/testing/mutation.ts";

/** Strangers are on loopback, where MemberAdd may succeed. The other changes of members need an id that they cannot guess. */
export const METHODS: readonly DescMethod[] = [KeyValueStore, MultiPaxos, Admin, Lock, Election, Auth, Cluster, Maintenance]
  .flatMap(({ methods }): readonly DescMethod[] => methods)
  .filter((method) => method !== Cluster.method.memberAdd);

const NUMBERS = [0n, 1n, 2n, 3n, 127n, 128n, 4096n, 2n ** 31n, 2n ** 32n, 2n ** 53n - 1n, 2n ** 53n, 2n ** 63n, 2n ** 64n - 1n];
/** Strangers keep to names that no other client uses. */
const TEXTS = ["", "stranger", "stranger 2", "stranger\0", "stränger 🗝", "127.0.0.1:1", "x".repeat(3000), "\ufeff", "1"];

function pick<T>(prng: Prng, from: readonly T[]): T {
  return from[nextInt(prng, 0, from.length)] as T;
}

export function pathOf({ parent, name }: DescMethod): string {
  return `/${parent.typeName}/${name}`;
}

export function randomMethod(prng: Prng): DescMethod {
  return pick(prng, METHODS);
}

/** `session`: one that the store knows, so that sequence numbers are looked at. */
export function randomRequest(prng: Prng, { fields }: DescMessage, session: Uint8Array): Uint8Array {
  return randomFields(prng, fields, ({ name, message }) => {
    if (name === "session" && nextChance(prng, 0.7)) {
      return session;
    }
    return message === undefined ? text(prng) : randomFields(prng, message.fields, () => text(prng));
  });
}

function randomFields(prng: Prng, fields: readonly DescField[], bytesOf: (field: DescField) => Uint8Array): Uint8Array {
  const writer = new BinaryWriter();
  for (const field of fields) {
    const times = nextChance(prng, 0.1) ? nextInt(prng, 0, 4) : nextChance(prng, 0.85) ? 1 : 0;
    for (let i = 0; i < times; i++) {
      const isNumber = field.message === undefined && field.scalar !== ScalarType.STRING && field.scalar !== ScalarType.BYTES;
      if (isNumber !== nextChance(prng, 0.03)) {
        writer.tag(field.number, WireType.Varint).uint64(nextChance(prng, 0.2) ? BigInt(nextU32(prng)) : pick(prng, NUMBERS));
      } else {
        writer.tag(field.number, WireType.LengthDelimited).bytes(bytesOf(field));
      }
    }
  }
  return writer.finish();
}

function text(prng: Prng): Uint8Array {
  return nextChance(prng, 0.2) ? randomBytes(prng, 40) : Buffer.from(pick(prng, TEXTS));
}
