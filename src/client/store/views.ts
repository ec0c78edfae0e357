/** Finds the scope behind a view that the user hands back, as to `tx.in` or `lock.guard`. */
import type { Store } from "../api.ts";
import { invalid } from "../checks.ts";
import type { Core } from "../core.ts";
import type { Scope } from "../scope.ts";
import type { Guard } from "./commit.ts";

/** `View` makes locks and queues, which in turn make views. They get its constructor here, and so need not import it. */
type Backing<V> = { readonly scope: Scope<V>; readonly View: new (scope: Scope<V>) => Store<V> };

const backings = new WeakMap<object, unknown>();

export function register<V>(view: Store<V>, backing: Backing<V>): void {
  backings.set(view, backing);
}

export function scopeOf<V>(core: Core, view: Store<V>): Scope<V> {
  return backingOf(core, view).scope;
}

/** See `Lock.guard`. */
export function guardedView<V>(core: Core, view: Store<V>, guards: readonly Guard[]): Store<V> {
  const { scope, View } = backingOf(core, view);
  return new View(scope.guardedBy(...guards));
}

function backingOf<V>(core: Core, view: Store<V>): Backing<V> {
  const backing = backings.get(view) as Backing<V> | undefined;
  if (backing?.scope.core !== core) {
    throw invalid("the view", view, "a view of the same client");
  }
  return backing;
}
