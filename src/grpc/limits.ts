/**
 * Every bound of the HTTP/2 and gRPC layer, by name. Nothing here may grow without one of these: what a peer can make us hold
 * or do is bounded for each connection, and for all connections of a server together.
 */

import { machineMemoryBytes } from "./machine-memory.ts";
import type { GrpcLimits } from "./terms/limits.ts";

export const DEFAULT_LIMITS: GrpcLimits = {
  messageBytesMax: 2 * 1024 * 1024,
  headerListBytesMax: 16 * 1024,
  concurrentStreamsMax: 65_536,
  connectionsMax: 16_384,
  guestsMax: 0,
  idleMsMax: 0,
  keepAliveIntervalMs: 0,
  keepAliveTimeoutMs: 20_000,
  heldBytesMax: Math.min(256 * 1024 * 1024, Math.floor(machineMemoryBytes() / 8)),
  firstBytesMsMax: 120_000,
  handshakesAtOnce: 1000,
  handshakesPerSecond: 250,
  receiveHeldBytesMax: 64 * 1024 * 1024,
  intakeBytesMax: Number.POSITIVE_INFINITY,
  streamQueueBytesMax: 4 * 1024 * 1024,
};
