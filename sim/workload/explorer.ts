/** Makes the calls that no other client makes, at any server, several at a time. It gives some of them up, and reads some slowly. */
import type { DescMessage, MessageInitShape, MessageShape } from "@bufbuild/protobuf";
import { nextChance, nextInt, type Prng } from "../../src/base/prng.ts";
import { GRPC_STATUS } from "../../src/grpc/terms/status.ts";
import { ApiClient, type Method } from "../api/client.ts";
import type { WitnessChecker } from "../checkers/store/witness.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { Violation } from "../observer.ts";
import { pick } from "../scenario/random.ts";
import { EXPLORED_CALLS } from "./calls.ts";
import { SCRIPTS, type Visit } from "./explorer-scripts.ts";

const DEADLINE_MS = 1500;
const CANCEL_CHANCE = 0.15;
const STALL_CHANCE = 0.2;
/** No well-formed request may end so. */
const BROKEN: readonly number[] = [GRPC_STATUS.INTERNAL, GRPC_STATUS.UNIMPLEMENTED];

export type ExplorerOptions = { readonly cluster: Cluster; readonly witness: WitnessChecker; readonly pauseMs: number };

export class Explorer {
  private readonly options: ExplorerOptions;
  private readonly prng: Prng;
  private readonly api: ApiClient;
  private isStopped = false;

  constructor(options: ExplorerOptions, prng: Prng) {
    this.options = options;
    this.prng = prng;
    this.api = new ApiClient(options.cluster).fromPort(30_000);
  }

  start(): void {
    const { api, prng } = this;
    const { cluster, witness, pauseMs } = this.options;
    api.spawn(async () => {
      while (!this.isStopped) {
        const method = pick(prng, EXPLORED_CALLS);
        const server = nextInt(prng, 0, cluster.machines.length);
        const visit: Visit = { cluster, witness, prng, server, call: (rpc, request, at = server) => this.call(at, rpc, request) };
        api.spawn(async () => void (await (SCRIPTS.get(method)?.(visit) ?? visit.call(method, {}))));
        await api.sleep(nextInt(prng, 0, 2 * pauseMs + 1));
      }
    });
  }

  stop(): void {
    this.isStopped = true;
  }

  private call<In extends DescMessage, Out extends DescMessage>(
    server: number,
    method: Method<In, Out>,
    request: MessageInitShape<In>,
  ): Promise<readonly MessageShape<Out>[]> {
    const { api, prng } = this;
    const responses: MessageShape<Out>[] = [];
    if (this.isStopped) {
      return Promise.resolve([]);
    }
    return new Promise((resolve) => {
      const stream = api.open(server, method, {
        deadlineMs: DEADLINE_MS,
        ...(nextChance(prng, CANCEL_CHANCE) && { cancelAfterMs: pick(prng, [1, 3, 50]) }),
        windowBytes: pick(prng, [1, 64 * 1024]),
        onMessage: (response) => responses.push(response),
        onEnd: (failure) => {
          if (failure !== null && BROKEN.includes(failure.status)) {
            throw new Violation("calls", `n${server + 1} ends ${method.name} with status ${failure.status}: ${failure.text}`);
          }
          resolve(responses);
        },
      });
      stream.send(request);
      stream.end();
      if (method.methodKind !== "unary" && nextChance(prng, STALL_CHANCE)) {
        stream.pause();
        void api.sleep(nextInt(prng, 0, 2 * DEADLINE_MS)).then(() => stream.resume());
      }
    });
  }
}
