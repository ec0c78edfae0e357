/**
 * Puts the IP packets between the hosts of a `CutNetwork` on `Links`, through a TUN device in each host. So the kernel's own TCP meets
 * the delay and the loss, also where the kernel lacks netem. Clients still reach the hosts through the switch.
 */
import { execFileSync } from "node:child_process";
import { constants, openSync, readSync, writeSync } from "node:fs";
import type { CutNetwork } from "../cut-network.js";
import type { Links } from "./links.js";

const DEVICE = "far0";
const PACKET_BYTES_MAX = 1500;
/** A router's queue. Packets that would wait longer are dropped. */
const QUEUE_MS = 50;
const DEVICE_QUEUE_PACKETS = 10_000;
/** Node has no ioctl. This is TUNSETIFF with IFF_TUN and IFF_NO_PI, on the file that Perl inherits. */
const MAKE_DEVICE = `ioctl(STDIN, 0x400454ca, $request = pack("Z16 s x22", "${DEVICE}", 0x1001)) or die $!`;

/** Relays between the first `size` hosts until the process ends. */
export function relayPackets(network: CutNetwork, size: number, links: Links): void {
  const addresses = Array.from({ length: size }, (_, host) => network.addressOf(host));
  const devices = addresses.map((_, host) => openDevice(host, addresses));
  const forward = (device: number, from: number): void => {
    for (let count = 0; count < DEVICE_QUEUE_PACKETS; count++) {
      const packet = readPacket(device);
      if (packet === null) {
        return;
      }
      const to = addresses.indexOf(packet.subarray(16, 20).join(".")); // the destination in IPv4's header
      const [link, target] = [links.between(from, to), devices[to]];
      if (link !== undefined && target !== undefined && link.queueMs < QUEUE_MS) {
        const isLost = 100 * Math.random() < (link.shape.lossPercent ?? 0);
        link.carry(packet.length, () => isLost || writeSync(target, packet));
      }
    }
  };
  setInterval(() => devices.forEach(forward), 1).unref(); // Node cannot wait for such a file
}

function openDevice(host: number, addresses: readonly string[]): number {
  const device = openSync("/dev/net/tun", constants.O_RDWR | constants.O_NONBLOCK);
  // Not as stdin, which Node would make blocking.
  execFileSync("sh", ["-c", 'perl -e "$0" <&3', MAKE_DEVICE], { stdio: ["ignore", "ignore", "inherit", device] });
  execFileSync("ip", ["link", "set", DEVICE, "netns", `host${host}`]);
  const routes = addresses.toSpliced(host, 1).map((peer) => `route add ${peer} dev ${DEVICE} src ${addresses[host]}\n`);
  const input = `link set ${DEVICE} txqueuelen ${DEVICE_QUEUE_PACKETS} up\n${routes.join("")}`;
  execFileSync("ip", ["-n", `host${host}`, "-batch", "-"], { input });
  return device;
}

function readPacket(device: number): Buffer | null {
  const packet = Buffer.allocUnsafe(PACKET_BYTES_MAX);
  try {
    return packet.subarray(0, readSync(device, packet));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "EAGAIN") {
      return null;
    }
    throw error;
  }
}
