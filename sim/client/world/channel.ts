/** What `connect` of src/grpc returns, on a simulated socket. */
import type { Channel, ChannelEvents, ConnectOptions } from "../../../src/grpc/channel.ts";
import { CONNECT_TIMEOUT_MS_DEFAULT, REPLY_BYTES_MAX_DEFAULT, STREAM_QUEUE_BYTES_MAX_DEFAULT, TOO_SLOW } from "../../../src/grpc/client.ts";
import { ClientConnection } from "../../../src/grpc/client-connection.ts";
import type { Side } from "./process.ts";
import type { Socket } from "./socket.ts";

export function channelOver(socket: Socket, side: Side, options: ConnectOptions, events: ChannelEvents): Channel {
  const { messageBytesMax = REPLY_BYTES_MAX_DEFAULT, streamQueueBytesMax = STREAM_QUEUE_BYTES_MAX_DEFAULT } = options;
  let owner: ChannelEvents | undefined = events;
  const leave = (): ChannelEvents | undefined => {
    const told = owner;
    owner = undefined;
    return told;
  };
  const timeout = side.timerAt(side.steadyMs() + (options.connectTimeoutMs ?? CONNECT_TIMEOUT_MS_DEFAULT), () => {
    leave()?.onClosed("no answer", TOO_SLOW);
    socket.close();
  });
  const connection = new ClientConnection({ authority: `${options.host}:${options.port}`, messageBytesMax, streamQueueBytesMax }, socket, {
    connected() {
      timeout.cancel();
      owner?.onConnected();
    },
    changed: () => owner?.onChange?.(),
    busy: () => {},
    over: (reason) => socket.defer(() => (socket.peer?.owner === undefined ? leave()?.onRefused() : leave()?.onClosed(reason))),
  });
  socket.owner = connection;
  return {
    get usable() {
      return connection.usable;
    },
    get hasRoom() {
      return connection.hasRoom;
    },
    unary: (path, message, given = {}) => connection.unary(path, message, given),
    open: (path, streamEvents, given = {}) => connection.open(path, streamEvents, given),
    close() {
      leave();
      connection.close();
    },
    abort() {
      leave();
      socket.close();
    },
  };
}
