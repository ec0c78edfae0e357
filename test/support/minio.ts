/**
 * A real S3 server with what Garage lacks: versions, Object Lock, policies, encryption and STS. It is one MinIO on the loopback interface:
 * `minio` on the PATH, or SYNOD_MINIO.
 */
import assert from "node:assert/strict";
import { type ChildProcess, spawnSync } from "node:child_process";
import { createHash, randomBytes } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { AwsClient } from "../../src/archive/bucket/libraries.ts";
import { ending, freePorts, NO_AWS, startLogged } from "./processes.ts";
import { until } from "./wait.ts";

const PROGRAM = process.env["SYNOD_MINIO"] || "minio";
/** The name of the one key that its KMS has. */
export const KMS_KEY = "archive-key";

/** The reason to skip a test that needs MinIO, or false. */
export const LACKS_MINIO = spawnSync(PROGRAM, ["--version"]).status !== 0 && "minio is not installed (conda-forge: minio-server)";

type Request = { readonly method: string; readonly body: string | undefined; readonly headers: Readonly<Record<string, string>> };

export class Minio {
  /** All that a command needs, with root's keys. */
  readonly env;
  private readonly directory = mkdtempSync(join(tmpdir(), "synod-minio-"));
  private readonly child: ChildProcess;

  private constructor(address: string) {
    const keys = { AWS_ACCESS_KEY_ID: "administrator", AWS_SECRET_ACCESS_KEY: randomBytes(16).toString("hex") };
    this.env = { ...NO_AWS, ...keys, AWS_ENDPOINT_URL: `http://${address}`, no_proxy: "*" };
    const env = {
      PATH: process.env["PATH"],
      HOME: this.directory,
      MINIO_ROOT_USER: keys.AWS_ACCESS_KEY_ID,
      MINIO_ROOT_PASSWORD: keys.AWS_SECRET_ACCESS_KEY,
      MINIO_KMS_SECRET_KEY: `${KMS_KEY}:${randomBytes(32).toString("base64")}`,
      MINIO_BROWSER: "off",
      MINIO_UPDATE: "off",
    };
    const command = [PROGRAM, "server", "--quiet", "--address", address, join(this.directory, "data")];
    this.child = startLogged(command, join(this.directory, "log"), { env });
  }

  static async start(): Promise<Minio> {
    const minio = new Minio(`127.0.0.1:${(await freePorts(1))[0]}`);
    await until("MinIO", () => minio.ask("GET", ""));
    return minio;
  }

  /** A request to S3 as root, which must succeed. */
  async ask(method: string, path: string, body?: string, headers: Record<string, string> = {}) {
    const md5 = createHash("md5").update(body ?? "");
    return await this.signed("s3", path, { method, body, headers: { ...headers, "content-md5": md5.digest("base64") } });
  }

  /** Makes a bucket and gives its URL. With `locked`, Object Lock keeps each version for a day. */
  async createBucket(name: string, kind: "plain" | "versioned" | "locked" = "plain"): Promise<string> {
    await this.ask("PUT", name, undefined, kind === "locked" ? { "x-amz-bucket-object-lock-enabled": "true" } : {});
    if (kind === "versioned") {
      await this.ask("PUT", `${name}?versioning`, "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>");
    } else if (kind === "locked") {
      const rule = "<Rule><DefaultRetention><Mode>COMPLIANCE</Mode><Days>1</Days></DefaultRetention></Rule>";
      const body = `<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled>${rule}</ObjectLockConfiguration>`;
      await this.ask("PUT", `${name}?object-lock`, body);
    }
    return `s3://${name}`;
  }

  /** Like `env`, with keys that have only the rights that the manual names, less what the statements `denials` of a policy take. */
  async envWithin(...denials: readonly object[]) {
    const allowed = { Effect: "Allow", Action: ["s3:ListBucket", "s3:GetObject", "s3:PutObject", "s3:DeleteObject"] };
    const statements = [allowed, ...denials.map((denial) => ({ Effect: "Deny", ...denial }))];
    const Policy = JSON.stringify({ Version: "2012-10-17", Statement: statements.map((one) => ({ ...one, Resource: "arn:aws:s3:::*" })) });
    const body = new URLSearchParams({ Action: "AssumeRole", Version: "2011-06-15", Policy }).toString();
    const { text } = await this.signed("sts", "", {
      method: "POST",
      body,
      headers: { "content-type": "application/x-www-form-urlencoded" },
    });
    const field = (name: string): string => new RegExp(`<${name}>(.*?)<`).exec(text)?.[1] ?? assert.fail(text);
    const keys = { AWS_ACCESS_KEY_ID: field("AccessKeyId"), AWS_SECRET_ACCESS_KEY: field("SecretAccessKey") };
    return { ...this.env, ...keys, AWS_SESSION_TOKEN: field("SessionToken") };
  }

  /** Kills it and removes its data. */
  async stop(): Promise<void> {
    this.child.kill("SIGKILL");
    await ending(this.child);
    rmSync(this.directory, { recursive: true, force: true });
  }

  private async signed(signingService: string, path: string, init: Request): Promise<{ readonly text: string; readonly headers: Headers }> {
    const { AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: secretAccessKey, AWS_ENDPOINT_URL } = this.env;
    const { config } = new AwsClient({ credentials: { accessKeyId, secretAccessKey }, region: "us-east-1", defaultsMode: "standard" });
    const url = new URL(`${AWS_ENDPOINT_URL}/${path}`);
    const target = { protocol: url.protocol, hostname: url.hostname, path: url.pathname, query: Object.fromEntries(url.searchParams) };
    const { headers } = await (await config.signer()).sign(
      { ...init, ...target, headers: { ...init.headers, host: url.host } },
      { signingService },
    );
    const response = await fetch(url, { method: init.method, body: init.body ?? null, headers });
    const text = await response.text();
    assert.ok(response.ok, `${path}: ${response.status} ${text}`);
    return { text, headers: response.headers };
  }
}
