/** A real S3 server for tests: one Garage on the loopback interface, with a bucket and a key. It is `garage` on the PATH, or SYNOD_GARAGE. */
import assert from "node:assert/strict";
import { type ChildProcess, spawnSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ending, freePorts, runProgram, startLogged } from "./processes.ts";
import { until } from "./wait.ts";

const PROGRAM = process.env["SYNOD_GARAGE"] || "garage";
const BUCKET = "archive";

/** The reason to skip a test that needs S3, or false. */
export const LACKS_GARAGE = spawnSync(PROGRAM, ["--version"]).status !== 0 && "garage is not installed (conda-forge: garage)";

export class Garage {
  readonly url: string;
  /** All that a command needs. The endpoint is always set, and the user's own AWS settings are shut out. */
  readonly env;
  private readonly directory = mkdtempSync(join(tmpdir(), "synod-garage-"));
  private readonly config = join(this.directory, "garage.toml");
  private child: ChildProcess | undefined;

  private constructor([s3Port, rpcPort]: readonly number[], host: string, bucket: string) {
    this.url = `s3://${bucket}`;
    this.env = {
      AWS_ENDPOINT_URL: `http://${host}:${s3Port}`,
      AWS_ENDPOINT_URL_S3: "",
      AWS_REGION: "garage",
      AWS_ACCESS_KEY_ID: `GK${randomBytes(12).toString("hex")}`,
      AWS_SECRET_ACCESS_KEY: randomBytes(32).toString("hex"),
      AWS_SESSION_TOKEN: "",
      AWS_PROFILE: "default",
      AWS_CA_BUNDLE: "",
      AWS_EC2_METADATA_DISABLED: "true",
      no_proxy: "*",
      AWS_CONFIG_FILE: join(this.directory, "none"),
      AWS_SHARED_CREDENTIALS_FILE: join(this.directory, "none"),
    };
    const lines = [
      `metadata_dir = "${this.directory}/meta"`,
      `data_dir = "${this.directory}/data"`,
      'db_engine = "sqlite"',
      "replication_factor = 1",
      'compression_level = "none"',
      `rpc_bind_addr = "127.0.0.1:${rpcPort}"`,
      `rpc_public_addr = "127.0.0.1:${rpcPort}"`,
      `rpc_secret = "${randomBytes(32).toString("hex")}"`,
      "[s3_api]",
      's3_region = "garage"',
      `api_bind_addr = "${host}:${s3Port}"`,
    ];
    writeFileSync(this.config, `${lines.join("\n")}\n`, { mode: 0o600 });
  }

  /** Another `host` is for a `networkTest`. */
  static async start({ host = "127.0.0.1", bucket = BUCKET } = {}): Promise<Garage> {
    const garage = new Garage(await freePorts(2), host, bucket);
    await garage.restart();
    const [node = ""] = (await garage.command("node", "id", "--quiet")).split("@");
    await garage.command("layout", "assign", "--zone", "here", "--capacity", "10G", node);
    await garage.command("layout", "apply", "--version", "1");
    await garage.command("bucket", "create", bucket);
    await garage.command("key", "import", "--yes", garage.env.AWS_ACCESS_KEY_ID, garage.env.AWS_SECRET_ACCESS_KEY);
    await garage.command("bucket", "allow", "--read", "--write", bucket, "--key", garage.env.AWS_ACCESS_KEY_ID);
    return garage;
  }

  /** Runs `garage ARGS` against this server, and gives what it prints. */
  async command(...args: readonly string[]): Promise<string> {
    const { status, stdout, stderr } = await runProgram(PROGRAM, ["--config", this.config, ...args]);
    assert.equal(status, 0, stderr);
    return stdout;
  }

  async kill(): Promise<void> {
    if (this.child !== undefined) {
      this.child.kill("SIGKILL");
      await ending(this.child);
    }
  }

  /** Kills it if it runs, starts it with the same data and port, and waits until it answers. */
  async restart(): Promise<void> {
    await this.kill();
    this.child = startLogged([PROGRAM, "--config", this.config, "server"], join(this.directory, "log"));
    await until("Garage's S3 port", async () => (await fetch(this.env.AWS_ENDPOINT_URL)).text());
    await until("Garage's own port", () => this.command("status"));
  }

  /** Kills it and removes its data. */
  async stop(): Promise<void> {
    await this.kill();
    rmSync(this.directory, { recursive: true, force: true });
  }
}
