/** `synod certs`: two CAs, certificates for servers and users, a root password and a secret. A module of its own, as its library is large. */

import { randomBytes } from "node:crypto";
import { existsSync } from "node:fs";
import { isIP } from "node:net";
import { domainToASCII } from "node:url";
import { isWildcard, parseAddress } from "../../base/address.ts";
import { SECRET_BYTES } from "../../grpc/tls/secret.ts";
import { badArgument } from "../../terminal/errors.ts";
import { listFlag, numberFlag, textFlag } from "../../terminal/flags.ts";
import { readPath } from "../../terminal/input/path.ts";
import { printText } from "../../terminal/output/print.ts";
import { printable } from "../../terminal/output/text.ts";
import { interruption } from "../../terminal/signals.ts";
import type { Job } from "../frame/command.ts";
import { DAY_MS, Folder } from "./folder.ts";
import { CLIENT_CA, isForUp, PASSWORD_FILE, report, SECRET_FILE, SERVER_CA } from "./report.ts";

const DIRECTORY_USUAL = "synod-certs";
const DAYS_USUAL = 365;
const DAYS_MAX = 36_500;
/** RFC 5280, ub-common-name. */
const USER_CHARACTERS_MAX = 64;
/** In every server's certificate, for commands on its own machine. */
const LOOPBACK = ["localhost", "127.0.0.1", "::1"];
const SERVER_EXAMPLE = "--server db1.example.org,10.0.0.1";

export async function runCerts({ flags }: Job): Promise<void> {
  const days = numberFlag(flags, "days", 1) ?? DAYS_USUAL;
  if (days > DAYS_MAX) {
    throw badArgument(`--days is ${days}; expected at most ${DAYS_MAX}`, `--days ${DAYS_USUAL}`);
  }
  const directory = readPath(textFlag(flags, "dir") ?? usualDirectory(), "--dir");
  const folder = new Folder(directory, new Date(Date.now() + days * DAY_MS));
  const isFirst = [SERVER_CA, CLIENT_CA].every((stem) => folder.read(`${stem}.crt`) === undefined);
  const named = listFlag(flags, "server").map(hostsOf);
  const servers = isFirst && named.length === 0 ? [LOOPBACK] : named;
  const users = new Set([...(isFirst ? ["root"] : []), ...listFlag(flags, "user").map(checkedUser)]);
  if (servers.length + users.size === 0) {
    throw badArgument(
      `${directory} has a CA already, and no server or user is named`,
      "synod certs --user alice\nadds a certificate, or renews it",
    );
  }
  const twice = servers.find(([host], index) => servers.findIndex(([other]) => other === host) < index);
  if (twice !== undefined) {
    throw badArgument(`two servers are named ${twice[0]}`, "naming it once: servers on one machine can share a certificate");
  }
  const suffix = randomBytes(4).toString("hex"); // tells the CAs of two clusters apart
  if (servers.length > 0) {
    const authority = await folder.authority(SERVER_CA, `Synod servers ${suffix}`);
    for (const hosts of servers) {
      await folder.issue(stemOf("server", hosts[0] ?? ""), { kind: "server", hosts: [...hosts, ...LOOPBACK] }, authority);
    }
  }
  if (users.size > 0) {
    const authority = await folder.authority(CLIENT_CA, `Synod users ${suffix}`);
    for (const name of users) {
      await folder.issue(stemOf("user", name), { kind: "user", name }, authority);
    }
  }
  const earlier = isFirst ? earlierFolderOf(servers) : undefined;
  if (isFirst) {
    folder.addSecret(PASSWORD_FILE, earlier?.read(PASSWORD_FILE) ?? `${randomBytes(16).toString("hex")}\n`);
  }
  if (isFirst && !isForUp(servers.map(([host = ""]) => host))) {
    folder.addSecret(SECRET_FILE, earlier?.read(SECRET_FILE) ?? `${randomBytes(SECRET_BYTES).toString("hex")}\n`);
  }
  interruption(); // a signal must not leave half of the files
  folder.save();
  await printText(report(folder, isFirst, earlier));
}

/** The usual folder, if it has a certificate for one of `servers`. New CAs are then for its cluster, which a new secret would split. */
function earlierFolderOf(servers: ReadonlyArray<readonly string[]>): Folder | undefined {
  const usual = new Folder(usualDirectory(), new Date());
  const hosts = servers.map(([host = ""]) => host);
  return !isForUp(hosts) && hosts.some((host) => existsSync(usual.pathOf(`${stemOf("server", host)}.crt`))) ? usual : undefined;
}

/** Inside an earlier run's folder, that folder: new CAs there would sign certificates that no server takes. */
function usualDirectory(): string {
  const isInside = !existsSync(DIRECTORY_USUAL) && [SERVER_CA, CLIENT_CA].every((stem) => existsSync(`${stem}.crt`));
  return isInside ? "." : DIRECTORY_USUAL;
}

/** The names and addresses of one server. The first is the one that others dial. */
function hostsOf(text: string): readonly string[] {
  return text.split(",").map((word, index) => {
    const written = word.trim().replace(/^\[(.*)\]$/, "$1");
    const [, star = "", name = ""] = (index === 0 ? /^()(.*)$/s : /^(\*\.)?(.*)$/s).exec(written) ?? [];
    const ascii = isIP(name) === 6 ? `[${name}]` : /^[\0-\x7f]*$/.test(name) ? name : domainToASCII(name);
    const address = parseAddress(`${ascii}:1`);
    if ("problem" in address || isWildcard(address.host) || name.includes("%") || (star !== "" && isIP(name) !== 0)) {
      throw badArgument(
        `--server has '${printable(word)}'; expected a host name or IP address that clients dial, without a port`,
        SERVER_EXAMPLE,
      );
    }
    return star + address.host.replace(/\.$/, "");
  });
}

function checkedUser(name: string): string {
  if (name === "" || [...name].length > USER_CHARACTERS_MAX || /[\p{Cc}\p{Cs}]/u.test(name)) {
    throw badArgument(`--user is '${printable(name)}'; expected 1 to ${USER_CHARACTERS_MAX} characters of text`, "--user alice");
  }
  return name;
}

/** A file name for any text. */
function stemOf(kind: "server" | "user", name: string): string {
  return `${kind}-${name.replace(/[^\p{L}\p{N}_.@+-]/gu, (one) => Buffer.from(one).toString("hex").replace(/../g, "%$&"))}`;
}
