/** A request that must fail, for tests. */
import { ok } from "node:assert/strict";
import { StoreError } from "../error.ts";

/** The `StoreError` that `request` rejects with. */
export async function failure(request: Promise<unknown>): Promise<StoreError> {
  const error = await request.then(
    () => undefined,
    (reason: unknown) => reason,
  );
  ok(error instanceof StoreError, `a StoreError, not ${String(error)}`);
  return error;
}
