/** The installed PostgreSQL, and a client that inserts rows all the time. It must never count a row whose commit was in doubt. */
import assert from "node:assert/strict";
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { runProgram } from "../../support/processes.ts";
import { pause, until } from "../../support/wait.ts";

const DEBIAN_VERSIONS = "/usr/lib/postgresql";
const INSERT_PAUSE_MS = 100;
const STATEMENT_MS_MAX = 30_000;

/** The folder of PostgreSQL's programs: the newest version of Debian, which keeps them out of PATH. Empty on other systems. */
export const POSTGRES_BIN = existsSync(DEBIAN_VERSIONS)
  ? join(DEBIAN_VERSIONS, String(Math.max(...readdirSync(DEBIAN_VERSIONS).map(Number))), "bin")
  : "";

/** The superuser's password in this run. Without one, other users of the machine could run programs through the database. */
export const PASSWORD = crypto.randomUUID();

/** Runs a statement at the first of `addresses` that fits `target`, and returns its output. A warning counts as a failure. */
export async function sql(addresses: readonly string[], statement: string, target: "any" | "read-write" = "any"): Promise<string> {
  const url = `postgresql://postgres@${addresses.join()}/postgres?target_session_attrs=${target}&connect_timeout=10`;
  const options = { env: { PGPASSWORD: PASSWORD }, withinMs: STATEMENT_MS_MAX };
  const { status, stdout, stderr } = await runProgram(join(POSTGRES_BIN, "psql"), ["-XAtc", statement, url], options);
  assert.ok(status === 0 && stderr === "", `${statement}: ${stderr}`);
  return stdout.trim();
}

/** Inserts numbered rows, one after another, at the node that accepts writes. */
export class Writer {
  /** The rows whose commit was acknowledged. */
  readonly acknowledged: number[] = [];
  /** How many inserts failed. */
  failures = 0;
  private readonly addresses: readonly string[];
  private isStopped = false;
  private running = Promise.resolve();
  private gapMsMax = 0;

  constructor(addresses: readonly string[]) {
    this.addresses = addresses;
  }

  /** Creates the table and begins to insert. */
  async start(): Promise<void> {
    await sql(this.addresses, "CREATE TABLE written (id int PRIMARY KEY)", "read-write");
    this.running = this.insertRows();
  }

  /** Waits for a row that is sent from now on. Returns the longest time without a commit since the last call, as text. */
  async awaitRow(): Promise<string> {
    const wanted = this.acknowledged.length + 2; // One may be under way.
    await until("a row to be written", () => this.acknowledged.length >= wanted || null);
    const gap = `${(this.gapMsMax / 1000).toFixed(1)} s`;
    this.gapMsMax = 0;
    return gap;
  }

  /** Stops writing, and checks that every node has every acknowledged row. */
  async verify(): Promise<void> {
    this.isStopped = true;
    await this.running;
    const statement = `SELECT unnest(ARRAY[${this.acknowledged.join()}]) EXCEPT SELECT id FROM written`;
    for (const address of this.addresses) {
      await until(`all rows at ${address}`, async () => assert.equal(await sql([address], statement), ""));
    }
  }

  private async insertRows(): Promise<void> {
    for (let id = 1, lastAt = performance.now(); !this.isStopped; id++) {
      try {
        await sql(this.addresses, `INSERT INTO written VALUES (${id})`, "read-write");
        this.acknowledged.push(id);
        this.gapMsMax = Math.max(this.gapMsMax, performance.now() - lastAt);
        lastAt = performance.now();
      } catch {
        this.failures++;
      }
      await pause(INSERT_PAUSE_MS);
    }
  }
}
