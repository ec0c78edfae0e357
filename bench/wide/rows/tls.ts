/** Connections by mutual TLS. */

import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { inProduction, PRODUCTION_ACCESS, type System } from "../../common/systems.ts";
import { GrpcApi } from "../api.ts";
import { type Pair, putAll, under } from "../pairs.ts";
import { type Case, casesOf, MANY, type Operation, type Place } from "../row.ts";
import { gets, PREFIX, range } from "./ranges.ts";
import { connecting } from "./upkeep.ts";

const fill = (place: Place): Promise<readonly Pair[]> => putAll(place, place.input.keys(PREFIX, place.input.sized(1000)));

function handshake({ address, input }: Place, pairs: readonly Pair[]): Operation {
  return connecting(() => new GrpcApi(address, { kind: "certificate", ...PRODUCTION_ACCESS, trustsAnyone: true }), input.pick(pairs));
}

/** As in production, but the server shows a new certificate with an RSA key of 2,048 bits, as kubeadm makes them. */
function withRsa(system: System): System {
  const folder = mkdtempSync(join(tmpdir(), "synod-rsa-"));
  process.once("exit", () => rmSync(folder, { recursive: true }));
  const [cert, key] = [join(folder, "cert.pem"), join(folder, "key.pem")];
  const names = ["-subj", "/CN=server", "-addext", "subjectAltName=IP:127.0.0.1"];
  execFileSync("openssl", ["req", "-x509", "-newkey", "rsa:2048", "-nodes", ...names, "-out", cert, "-keyout", key], { stdio: "ignore" });
  // etcd's gateway shows the server's own certificate when it calls that server.
  const [ca, authorities] = [readFileSync(cert, "utf8"), join(folder, "authorities.pem")];
  writeFileSync(authorities, ca + PRODUCTION_ACCESS.ca);
  const { options } = inProduction(system);
  const others = options.etcdFlags?.filter((flag) => !/^--(cert|key|trusted-ca)-file/.test(flag)) ?? [];
  const etcdFlags = [...others, `--cert-file=${cert}`, `--key-file=${key}`, `--trusted-ca-file=${authorities}`];
  return { ...system, options: { ...options, etcdFlags, ca } };
}

const HANDSHAKES = { width: 4, length: 2, isFixed: true, work: handshake };

export const TLS: readonly Case[] = [
  ...casesOf({ fill, setUp: inProduction }, [
    { name: "tls/handshake-ecdsa", ...HANDSHAKES },
    { name: "tls/get", width: MANY, isFixed: true, work: gets },
    { name: "tls/list", work: (place, pairs) => range(place, under(PREFIX), pairs) },
  ]),
  ...casesOf({ fill, setUp: withRsa }, [{ name: "tls/handshake-rsa", ...HANDSHAKES }]),
];
