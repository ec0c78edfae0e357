import type { Metadata } from "../../../grpc/terms/metadata.js";
import type { GrpcStatus } from "../../../grpc/terms/status.js";
import type { KvError } from "../../../kv/error.js";
import type { StoreError } from "../../../server/requests/store-error.js";

/** How an API words errors. */
export type Wording = {
  /** The state machine refused it. `isDoubtful`: see `WriteWaiter.done`. */
  readonly ofRefusal: (error: KvError, isDoubtful: boolean) => Failure;
  /** The server has no answer to it. */
  readonly ofFailure: (error: StoreError) => Failure;
};
export type Failure = { readonly status: GrpcStatus; readonly text: string; readonly trailers: Metadata };
