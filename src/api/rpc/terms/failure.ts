import type { KvError } from "../../../core/kv/error.js";
import type { StoreError } from "../../../core/server/terms/store-error.js";
import type { Metadata } from "../../../grpc/terms/metadata.js";
import type { GrpcStatus } from "../../../grpc/terms/status.js";

/** How an API words errors. */
export type Wording = {
  /** The state machine refused it. `isDoubtful`: see `WriteWaiter.done`. */
  readonly ofRefusal: (error: KvError, isDoubtful: boolean) => Failure;
  /** The server has no answer to it. */
  readonly ofFailure: (error: StoreError) => Failure;
};
export type Failure = { readonly status: GrpcStatus; readonly text: string; readonly trailers: Metadata };
