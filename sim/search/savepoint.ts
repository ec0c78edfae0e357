/** Returns a function that puts all objects below `root` back as they are now. They stay the same objects, so closures over them still hold. */
export function savepoint(root: object): () => void {
  const restorers: Array<() => void> = [];
  const reached = new Set<object>([root]);
  for (const object of reached) {
    restorers.push(restorerOf(object));
    for (const value of object instanceof Map || object instanceof Set ? object.values() : Object.values(object)) {
      if (typeof value === "object" && value !== null && !isImmutable(value)) {
        reached.add(value);
      }
    }
  }
  return () => {
    for (const restore of restorers) {
      restore();
    }
  };
}

/** Bytes, messages and their flights, effects, batches, ballots, configurations and options. Leaving them out only saves time. */
function isImmutable(value: object): boolean {
  return value instanceof Uint8Array || ["kind", "message", "digest", "round", "roster", "pingMs"].some((field) => field in value);
}

function restorerOf(object: object): () => void {
  if (object instanceof Map || object instanceof Set) {
    const entries = [...object.entries()];
    return () => {
      if (object.size > 0) {
        object.clear();
      }
      for (const [key, value] of entries) {
        object instanceof Map ? object.set(key, value) : object.add(value);
      }
    };
  }
  if (Array.isArray(object)) {
    const items = [...object];
    return () => object.splice(0, object.length, ...items);
  }
  const fields = { ...object };
  return () => Object.assign(object, fields);
}
