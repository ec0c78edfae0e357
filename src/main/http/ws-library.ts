/** The library for WebSockets. scripts/build.js makes this file a bundle of its own, so it must import none of our code. */
export { WebSocketServer } from "ws";
