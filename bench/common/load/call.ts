/** One call of the load generator, and what a kind of calls consists of. Types and state only. */

/** One method of a store: its requests, and the check of its answers, as bytes. */
export interface Method {
  readonly path: string;
  readonly isPut: boolean;
  /** The body of `call`: one gRPC message, good until the next call of this method. */
  body(call: Call): Buffer;
  /** Checks the answer `bytes[from, end)`; returns its fault, or null. Records the state of the key in the call. */
  fault(call: Call, bytes: Buffer, from: number, end: number): string | null;
}

/** Its owner may use it again once it is done. */
export class Call {
  /** Its place among the calls in flight. */
  readonly slot: number;
  method: Method;
  key = 0;
  /** The key's revision as the last answer told it; 0 before. */
  revision = 0;
  /** The answer is correct, but nothing was put: it only returned the revision for the next try. */
  missed = false;
  sentAt = 0;
  /** Bytes that the server lets us send on this stream. */
  window = 0;
  /** Requests that wait for a window. */
  rest: Buffer | null = null;
  /** The answer, where it comes in pieces, and how much of it is there. */
  answer: Buffer | null = null;
  answerBytes = 0;
  answered = false;
  /** The answer's fault, or null. */
  fault: string | null = null;

  constructor(slot: number, method: Method) {
    this.slot = slot;
    this.method = method;
  }
}
