/** Port 0 in etcd's URLs, as tests use it. A server announces its addresses before it listens, so the ports are chosen here. */
import { type AddressInfo, createServer } from "node:net";
import type { Given } from "./given.ts";

/** The flags of a group name one listener, and get one port for each scheme. */
const GROUPS = [
  ["listen-client-urls", "advertise-client-urls"],
  ["listen-peer-urls", "initial-advertise-peer-urls", "initial-cluster"],
  ["listen-client-http-urls"],
  ["listen-metrics-urls"],
];

/** Gives each key a port, and holds them all until it is disposed of, so that they differ. */
export class FreePorts {
  private readonly holders = new Map<string, ReturnType<typeof createServer>>();

  portFor(key: string): number {
    const holder = this.holders.get(key) ?? createServer().listen(0); // without a host, it is bound at once
    this.holders.set(key, holder);
    return (holder.address() as AddressInfo).port;
  }

  [Symbol.dispose](): void {
    for (const holder of this.holders.values()) {
      holder.close();
    }
  }
}

export function withFreePorts(given: Given): Given {
  using ports = new FreePorts();
  const entries = [...given].map(([flag, value]) => {
    const group = GROUPS.findIndex((flags) => flags.includes(flag));
    const withPort = (_: string, start: string, scheme: string): string => `${start}${ports.portFor(group + scheme)}`;
    return [flag, group < 0 ? value : { ...value, text: value.text.replace(/((https?):\/\/[^,]*:)0(?=\/?(,|$))/g, withPort) }] as const;
  });
  return new Map(entries);
}
