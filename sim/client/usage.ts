/** Counts the methods and options that programs use, so that a batch can show that it has left out none of the public API. */
import type { Tally } from "../engine/tally.ts";

const targets = new WeakMap<object, object>();

/** `target`, which counts each member that is read as `KIND.member`, and each field of an argument as `option field`. */
export function counted<T extends object>(tally: Tally, kind: string, target: T): T {
  const proxy = new Proxy(target, {
    get(_, name) {
      const member: unknown = Reflect.get(target, name);
      tally.add(`${kind}.${String(name)}`);
      return typeof member === "function"
        ? (...given: object[]) =>
            member.apply(
              target,
              given.map((one) => targets.get(one) ?? countOptions(tally, one)),
            )
        : member;
    },
  });
  targets.set(proxy, target);
  return proxy;
}

export function countOptions<T extends object>(tally: Tally, options: T): T {
  for (const [field, value] of options?.constructor === Object ? Object.entries(options) : []) {
    if (value !== undefined) {
      tally.add(`option ${field}`);
    }
  }
  return options;
}
