/** The sentence for a Node that is older than a package's `engines`. Older Nodes must be able to run this file. */
import { readFileSync } from "node:fs";

/** Such as `26.9`. */
export function leastNodeOf(manifest) {
  return JSON.parse(readFileSync(manifest, "utf8")).engines.node.replace(">=", "");
}

/** Empty if this Node will do. Its text is copied into the packages, so it must use nothing from outside. */
export function complaintOfNode(least) {
  const [major, minor] = process.versions.node.split(".").map(Number);
  const [majorMin, minorMin = 0] = least.split(".").map(Number);
  const isOlder = major < majorMin || (major === majorMin && minor < minorMin);
  return isOlder ? `Synod needs Node.js ${least} or newer, but this is ${process.versions.node}.` : "";
}

/** A statement for the top of a package's entry. On an older Node it runs `onComplaint`, which finds the sentence in `complaint`. */
export function nodeCheckOf(manifest, onComplaint) {
  return `{\nconst complaint = (${complaintOfNode})("${leastNodeOf(manifest)}");\nif (complaint) { ${onComplaint} }\n}`;
}
