import type { KvError } from "../../../core/kv/error.ts";
import type { StoreError } from "../../../core/server/terms/store-error.ts";
import type { Metadata } from "../../../grpc/terms/metadata.ts";
import type { GrpcStatus } from "../../../grpc/terms/status.ts";

/** How an API words errors. */
export type Wording = {
  /** The state machine refused it. `isDoubtful`: see `WriteWaiter.done`. */
  readonly ofRefusal: (error: KvError, isDoubtful: boolean) => Failure;
  /** The server has no answer to it. */
  readonly ofFailure: (error: StoreError) => Failure;
};
export type Failure = { readonly status: GrpcStatus; readonly text: string; readonly trailers: Metadata };
