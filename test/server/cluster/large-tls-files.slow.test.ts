// Only in a full run.
/** A full server of 256 MiB starts with files of authorities and revocation lists at their limits, and takes new ones. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { rootCertificates } from "node:tls";
import { INPUT_BYTES_MAX } from "../../../src/base/limited-input.ts";
import { DISK_TMPDIR } from "../../../src/base/testing/run-settings.ts";
import { Caller } from "../../../src/client/calls/caller.ts";
import { KV } from "../../../src/client/wire/etcd.ts";
import { withCluster } from "../../support/cluster.ts";
import { LACKS_MEMORY_LIMITS, takePeakBytes, withMemoryLimit } from "../../support/memory-limit.ts";
import { SECRET, synod } from "../../support/processes.ts";
import { PATIENCE_MS, until } from "../../support/wait.ts";

const folder = mkdtempSync(join(DISK_TMPDIR, "synod-test-")); // files in memory would count against the limit
after(() => rmSync(folder, { recursive: true }));
const pathOf = (name: string): string => join(folder, "synod-certs", name);

const MEMORY_BYTES = 256 * 2 ** 20;
const DATE = Buffer.from("\x17\x0d260101000000Z", "latin1");
/** A sequence of a date and a serial number of four bytes: about the most entries that a file can have. */
const ENTRY = Buffer.concat([Buffer.from("3015020400000000", "hex"), DATE]);

function sequence(content: readonly Buffer[]): Buffer {
  const bytes = Buffer.concat([Buffer.from("308400000000", "hex"), ...content]);
  bytes.writeUInt32BE(bytes.length - 6, 2);
  return bytes;
}

function listOf(count: number): Buffer {
  const entries = Buffer.alloc(count * ENTRY.length, ENTRY);
  const serials = randomBytes(4 * count);
  for (let at = 0; at < count; at++) {
    serials.copy(entries, at * ENTRY.length + 4, 4 * at, 4 * at + 4);
  }
  return sequence([sequence([sequence([]), sequence([]), DATE, sequence([entries])])]);
}

/** Replaces the list, and returns the number of its entries. */
function writeList(form: "DER" | "PEM"): number {
  const count = Math.floor(((form === "DER" ? 0.999 : 0.735) * INPUT_BYTES_MAX.revocations) / ENTRY.length);
  const list = listOf(count);
  const pem = (): string => `-----BEGIN X509 CRL-----\n${list.toString("base64").replace(/.{1,64}/g, "$&\n")}-----END X509 CRL-----\n`;
  writeFileSync(pathOf("next"), form === "DER" ? list : pem());
  renameSync(pathOf("next"), pathOf("crl"));
  return count;
}

/** Fills the quota, and then the history. */
async function fill(caller: Caller): Promise<void> {
  const value = Buffer.alloc(100_000);
  const write = async (keys: number): Promise<void> => {
    for (let at = 0; at < 1000; at++) {
      await caller.write(KV.put, { key: Buffer.from(`key/${at % keys}`), value });
    }
  };
  await assert.rejects(write(1000), { code: "no-space" });
  await write(100);
}

test("lists and authorities at their limits fit beside a full store", { skip: LACKS_MEMORY_LIMITS }, async (t) => {
  await synod(["certs", "--server", "db,127.0.0.1"], { cwd: folder });
  const bundle = `${rootCertificates.join("\n")}\n`;
  const own = readFileSync(pathOf("client-ca.crt"), "utf8");
  writeFileSync(pathOf("bundle"), own + bundle.repeat((INPUT_BYTES_MAX.serverCertificates - own.length) / bundle.length));
  writeList("DER");
  const settings = {
    cert: pathOf("server-db.crt"),
    key: pathOf("server-db.key"),
    client_ca: pathOf("bundle"),
    client_crl: pathOf("crl"),
    peer_cert: pathOf("server-db.crt"),
    peer_key: pathOf("server-db.key"),
    peer_ca: pathOf("bundle"),
    peer_crl: pathOf("crl"),
    peer_names: "db",
  };
  await withMemoryLimit({ bytes: MEMORY_BYTES, servers: 1 }, (commandOf) =>
    withCluster({ size: 1, settings, commandOf, dataDirOf: () => join(folder, "data"), observer: { secret: SECRET } }, async (cluster) => {
      const server = cluster.server(0);
      const notePeak = (when: string): void => t.diagnostic(`${when}: at most ${Math.round(takePeakBytes(server.pid) / 2 ** 20)} MiB`);
      notePeak("start");
      await fill(cluster.own(new Caller(server.clientAddress, { secret: SECRET, timeoutMs: PATIENCE_MS })));
      notePeak("full");
      for (const form of ["PEM", "DER", "PEM", "DER"] as const) {
        const before = server.log.length;
        const count = writeList(form);
        await until("the new list", () => {
          cluster.assertNoCrash();
          return ["client", "peer"].every((port) => server.log.includes(`${port}_crl has ${count} entries`, before)) || null;
        });
        notePeak(form);
      }
      await server.kill();
      cluster.start();
      await cluster.awaitCoordinator();
      notePeak("restart");
    }),
  );
});
