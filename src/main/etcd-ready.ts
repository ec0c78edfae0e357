/** The lines that launchers of etcd wait for. They match the words, so none may change. */
import { joinAddress } from "../base/address.ts";
import type { ServerConfig } from "../core/server/terms/config.ts";
import type { LogFields, Logger } from "../core/server/terms/logger.ts";

type Line = readonly [text: string, fields?: LogFields];

/** Adds etcd's lines to the two events that mean the same: the ports are open, and writes are served. */
export function withEtcdReady(inner: Logger, config: ServerConfig): Logger {
  return {
    log(level, code, text, fields) {
      inner.log(level, code, text, fields);
      for (const line of code === "listening" ? listening(config) : code === "caught-up" ? serving(config) : []) {
        inner.log("info", "etcd-ready", ...line);
      }
    },
  };
}

/** These need no quorum, so a script may wait for them before it starts the next member. */
function listening({ paxosListen }: ServerConfig): readonly Line[] {
  return [...addressesOf(paxosListen).map((address): Line => ["serving peer traffic", { address }]), ["now serving peer/client/metrics"]];
}

/** Each address is named in the words of etcd 3.5 and later, and in those of 3.4. */
function serving({ clientListen, plainListen, plainText }: ServerConfig): readonly Line[] {
  return [
    ["grpc service status changed", { service: "", status: "SERVING" }],
    ["ready to serve client requests"],
    ...addressesOf(plainText ? [] : clientListen).flatMap((address): Line[] => [
      ["serving client traffic securely", { address }],
      [`serving client requests on ${address}`],
    ]),
    ...addressesOf(plainText ? [...clientListen, ...plainListen] : plainListen).flatMap((address): Line[] => [
      ["serving client traffic insecurely; this is strongly discouraged!", { address }],
      [`serving insecure client requests on ${address}, this is strongly discouraged!`],
    ]),
  ];
}

function addressesOf(listeners: ServerConfig["clientListen"]): readonly string[] {
  return listeners.map(({ host, port }) => (port === 0 ? host : joinAddress(host, port)));
}
