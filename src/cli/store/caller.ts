/** Calls of etcd's API with generated messages, made by the npm client. */
import type { DescMessage, DescMethod, MessageInitShape, MessageShape } from "@bufbuild/protobuf";
import { Caller as Calls } from "../../../packages/client/src/calls/caller.js";
import { methodOf } from "../admin-client.js";
import type { ClientOptions } from "../client-options.js";

type Generated<I, O> = DescMethod & { readonly input: I; readonly output: O };

export class Caller {
  readonly calls: Calls;

  constructor(options: ClientOptions) {
    this.calls = new Calls(options.endpoints, { ...options, failsFast: true });
  }

  get endpoint(): string {
    return this.calls.endpoint;
  }

  read<I extends DescMessage, O extends DescMessage>(method: Generated<I, O>, request: MessageInitShape<I>): Promise<MessageShape<O>> {
    return this.calls.read(methodOf<I, O>(method), request);
  }

  write<I extends DescMessage, O extends DescMessage>(method: Generated<I, O>, request: MessageInitShape<I>): Promise<MessageShape<O>> {
    return this.calls.write(methodOf<I, O>(method), request);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.calls.close();
  }
}
