/** What `synod certs` prints: the files, and commands to paste. It must never print a key or a password. */

import { isLoopback, joinAddress } from "../../base/address.ts";
import { DEFAULT_DATA_DIR } from "../../connect/local-cluster.ts";
import { asTyped, shellWord } from "../../terminal/as-typed.ts";
import { renderTable } from "../../terminal/output/table.ts";
import { harmless, printable } from "../../terminal/output/text.ts";
import { isClusterOfUp } from "../up/state.ts";
import type { Folder, Issued } from "./folder.ts";

/** Signs servers and nothing else, so that no client can pass as a server. */
export const SERVER_CA = "ca";
/** Signs users. */
export const CLIENT_CA = "client-ca";
export const PASSWORD_FILE = "root-password";
/** Only for servers on several machines, which share no home directory. */
export const SECRET_FILE = "secret";

const CLIENT_PORT = 8000;
const PAXOS_PORT = 9000;

type Server = { readonly stem: string; readonly host: string };

/** `isFirst`: the folder had no CA, so the servers are those of a new cluster, unless they are in the `earlier` folder. */
export function report(folder: Folder, isFirst: boolean, earlier?: Folder): string {
  const file = (name: string): string => shellWord(folder.pathOf(name));
  const rows = folder.issued.map((one) => [`${one.stem}.{crt,key}`, one.notAfter.toISOString().slice(0, 10), purposeOf(one)]);
  const password = isFirst ? [[PASSWORD_FILE, "", "the password of the user root"]] : [];
  const hasSecret = folder.read(SECRET_FILE) !== undefined;
  const secret = isFirst && hasSecret ? [[SECRET_FILE, "", "the cluster's secret, for servers and operators"]] : [];
  const secretFlag = hasSecret ? ` --secret-file ${file(SECRET_FILE)}` : "";
  const fresh = folder.issued.filter(({ isRenewed }) => !isRenewed);
  const servers = fresh.flatMap(({ stem, subject }) => (subject.kind === "server" ? [{ stem, host: subject.hosts[0] ?? "" }] : []));
  const users = fresh.flatMap(({ stem, subject }) => (subject.kind === "user" ? [{ stem, name: subject.name }] : []));
  // Only a cluster on this machine, which has no file of its own for the secret, is found without an address.
  const unnamed = hasSecret ? ` --endpoints HOST:${CLIENT_PORT}` : "";
  const endpoints =
    servers.length === 0 ? unnamed : ` --endpoints ${shellWord(servers.map(({ host }) => joinAddress(host, CLIENT_PORT)).join())}`;
  const files = `Wrote to ${folder.pathOf("")}:\n${renderTable(["FILES", "EXPIRES", "FOR"], [...rows, ...password, ...secret]).trimEnd()}`;
  if (earlier !== undefined) {
    const kept = `${earlier.pathOf("")} knows these servers, so the new CAs are for its cluster, which keeps its secret and root password.`;
    return harmless(`${files}\n\n${kept}\nGo on with "Replace the CAs" in docs/operate/security.md.\n`);
  }
  const parts = [
    files,
    ...(isFirst
      ? startOf(servers, file, secretFlag)
      : servers.map((one) => `Add to the command of ${one.host}:\n  ${flagsOf(one, file)}${secretFlag}`)),
    ...(isFirst && hasSecret ? [`Check the cluster:\n  ${asTyped("synod status")}${endpoints}${secretFlag}`] : []),
    ...users.map(({ stem, name }) =>
      [
        `Connect as ${printable(name)}${name === "root" ? "" : ", once you have added that user and given it a role"}:`,
        `  ${asTyped("synod get")} city${endpoints} --cacert ${file(`${SERVER_CA}.crt`)} --cert ${file(`${stem}.crt`)} --key ${file(`${stem}.key`)}`,
      ].join("\n"),
    ),
    ...(isFirst && hasSecret ? servers.slice(0, 1).map((one) => forRunningCluster(one, file)) : []),
    ...(fresh.length < folder.issued.length ? ["Copy renewed certificates over the old ones. Servers take them without a restart."] : []),
    ...(isFirst ? [`Keep ${SERVER_CA}.key and ${CLIENT_CA}.key safe: their holder can make certificates. No server needs them.`] : []),
  ];
  return harmless(`${parts.join("\n\n")}\n`);
}

/** Whether servers with these first hosts are a cluster of `synod up`. */
export function isForUp(hosts: readonly string[]): boolean {
  return hosts.length === 1 && hosts.every(isLoopback);
}

function startOf(servers: readonly Server[], file: (name: string) => string, secretFlag: string): readonly string[] {
  const [first] = servers;
  if (first !== undefined && isForUp(servers.map(({ host }) => host))) {
    const variables = [
      `SYNOD_CERT=${file(`${first.stem}.crt`)} SYNOD_KEY=${file(`${first.stem}.key`)}`,
      `SYNOD_CLIENT_CA=${file(`${CLIENT_CA}.crt`)} SYNOD_ROOT_PASSWORD_FILE=${file(PASSWORD_FILE)}`,
    ];
    const up = `${variables.join(" \\\n    ")} ${asTyped("synod up")}`;
    if (!isClusterOfUp(DEFAULT_DATA_DIR)) {
      return [`Start a cluster on this machine, with TLS and users:\n  ${up}`];
    }
    return [
      `Start the cluster in ${DEFAULT_DATA_DIR} again, with TLS:\n  ${up}`,
      [
        "A root password counts only for a new cluster. If this one has no users yet, turn them on while it runs:",
        `  ${asTyped("synod user add")} root --interactive=false < ${file(PASSWORD_FILE)}`,
        `  ${asTyped("synod auth enable")}`,
      ].join("\n"),
    ];
  }
  const address = (host: string, port: number): string => shellWord(joinAddress(host, port));
  const replicas = servers.map(({ host }) => `--replica ${address(host, PAXOS_PORT)}`).join(" ");
  return servers.map((server) => {
    const own = `--my-addr ${address(server.host, CLIENT_PORT)} --my-paxos ${address(server.host, PAXOS_PORT)}`;
    const lines = [
      `${asTyped("synod server")} ${own} --root-password-file ${file(PASSWORD_FILE)}`,
      `${replicas} --data-dir ~/synod-data/${shellWord(server.host)}${secretFlag}`,
      flagsOf(server, file),
    ];
    return `On ${server.host}, with a copy of the files that the command names:\n  ${lines.join(" \\\n    ")}`;
  });
}

function forRunningCluster({ stem, host }: Server, file: (name: string) => string): string {
  const [cert, key] = [file(`${stem}.crt`), file(`${stem}.key`)];
  return [
    `A cluster that runs already keeps its addresses and its secret: follow "Secure a running cluster" in docs/operate/security.md.`,
    `In etcd's flags, the files of ${host} are:`,
    `    --cert-file ${cert} --key-file ${key} \\`,
    `    --trusted-ca-file ${file(`${CLIENT_CA}.crt`)} --client-cert-auth \\`,
    `    --peer-cert-file ${cert} --peer-key-file ${key} \\`,
    `    --peer-trusted-ca-file ${file(`${SERVER_CA}.crt`)} --peer-client-cert-auth`,
  ].join("\n");
}

function flagsOf({ stem }: Server, file: (name: string) => string): string {
  const [cert, key] = [file(`${stem}.crt`), file(`${stem}.key`)];
  return [
    `--cert ${cert} --key ${key} --client-ca ${file(`${CLIENT_CA}.crt`)}`,
    `--peer-cert ${cert} --peer-key ${key} --peer-ca ${file(`${SERVER_CA}.crt`)}`,
  ].join(" \\\n    ");
}

function purposeOf({ stem, subject, isRenewed }: Issued): string {
  if (subject.kind === "authority") {
    return `the CA of ${stem === SERVER_CA ? "servers" : "users"}`;
  }
  const purpose = subject.kind === "user" ? `the user ${printable(subject.name)}` : `the server ${subject.hosts.join(", ")}`;
  return isRenewed ? `${purpose} (renewed)` : purpose;
}
