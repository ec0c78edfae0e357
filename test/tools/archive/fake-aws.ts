/** Stands in for all that gives a role's keys, and for an empty bucket: one server on the loopback interface, which notes what it is asked. */
import { generateKeyPairSync } from "node:crypto";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer, type IncomingHttpHeaders, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import { createServer as createTlsServer } from "node:https";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { temporaryFolder } from "../../../src/base/testing/temporary-folder.ts";
import { sign } from "../../../src/main/tls/x509.ts";
import { NO_AWS } from "../../support/processes.ts";

export const HOUR_MS = 3_600_000;
/** Every secret of these tests has the word "hidden", or begins as a JWT does. */
export const SECRETS = /hidden|eyJ/;
export const WEB_TOKEN = "eyJhbGciOiJub25lIn0.hidden.signature";
const ROLE_PATH = "/latest/meta-data/iam/security-credentials/";

export type Service = "s3" | "sts" | "sso" | "container" | "instance";
type Asked = { readonly service: Service; readonly url: string; readonly headers: IncomingHttpHeaders; readonly body: string };
type Reply = readonly [status: number, body: string];

export class FakeAws {
  readonly folder = temporaryFolder();
  readonly asked: Asked[] = [];
  /** What a service answers in place of its usual. */
  readonly replies = new Map<Service, (asked: Asked) => Reply | undefined>();
  origin = "";
  /** The keys that it gives last an hour, and are named SERVICE-1, SERVICE-2 and so on. */
  private issued = 0;

  /** With `hosts` it speaks TLS, with a certificate for those. */
  static async start(t: TestContext, hosts?: readonly string[]): Promise<FakeAws> {
    const aws = new FakeAws();
    const server: Server = hosts === undefined ? createServer() : createTlsServer(await aws.certify(hosts));
    server.on("request", (request, response) => aws.serve(request, response));
    await once(server.listen(0, "127.0.0.1"), "listening");
    t.after(() => server.close().closeAllConnections());
    aws.origin = `${hosts === undefined ? "http" : "https"}://127.0.0.1:${(server.address() as AddressInfo).port}`;
    return aws;
  }

  /** Sends S3, STS, single sign-on and the metadata service here, and holds no credentials. */
  get env(): Record<string, string> {
    const bundle = this.origin.startsWith("https:") && { AWS_CA_BUNDLE: join(this.folder, "ca.pem") };
    const noProxy = { http_proxy: "", https_proxy: "", no_proxy: "", HTTP_PROXY: "", HTTPS_PROXY: "", NO_PROXY: "" };
    const endpoints = { AWS_ENDPOINT_URL: this.origin, AWS_EC2_METADATA_SERVICE_ENDPOINT: this.origin };
    return { ...NO_AWS, ...noProxy, ...endpoints, ...bundle, HOME: this.folder };
  }

  /** The variables of a pod whose service account has a role. */
  get webIdentity(): Record<string, string> {
    return { AWS_WEB_IDENTITY_TOKEN_FILE: this.file("token", WEB_TOKEN), AWS_ROLE_ARN: "arn:aws:iam::123456789012:role/archiver" };
  }

  /** Writes a file, and gives its path. */
  file(name: string, text: string): string {
    writeFileSync(join(this.folder, name), text);
    return join(this.folder, name);
  }

  askedOf(service: Service): readonly Asked[] {
    return this.asked.filter((asked) => asked.service === service);
  }

  /** The access key id of the last request to `service`. */
  keyAt(service: Service): string | undefined {
    return /Credential=([^/]+)/.exec(this.askedOf(service).at(-1)?.headers.authorization ?? "")?.[1];
  }

  private async certify(hosts: readonly string[]): Promise<{ readonly cert: string; readonly key: string }> {
    const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
    const cert = await sign({ kind: "server", hosts }, privateKey, new Date(Date.now() + HOUR_MS));
    this.file("ca.pem", cert);
    return { cert, key: privateKey.export({ type: "pkcs8", format: "pem" }).toString() };
  }

  private async serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { url = "", headers, method } = request;
    const paths = { "/latest/": "instance", "/container": "container", "/federation/": "sso" } as const;
    const service = Object.entries(paths).find(([path]) => url.startsWith(path))?.[1] ?? (method === "POST" ? "sts" : "s3");
    const asked: Asked = { service, url, headers, body: Buffer.concat(await request.toArray()).toString() };
    this.asked.push(asked);
    const [status, body] = this.replies.get(service)?.(asked) ?? [200, this.usualAnswer(asked)];
    response.writeHead(status, { etag: '"1"' }).end(body);
  }

  private usualAnswer({ service, url, body }: Asked): string {
    if (service === "s3") {
      return "<ListBucketResult></ListBucketResult>";
    }
    if (url === "/latest/api/token" || url === ROLE_PATH) {
      return url === ROLE_PATH ? "archiver" : "session";
    }
    const expiration = new Date(Date.now() + HOUR_MS);
    const [accessKeyId, secretAccessKey, sessionToken] = [`${service}-${++this.issued}`, "hidden-key", "hidden-token"];
    const keys = { AccessKeyId: accessKeyId, SecretAccessKey: secretAccessKey, Expiration: expiration.toISOString() };
    if (service === "sts") {
      const action = new URLSearchParams(body).get("Action");
      const fields = Object.entries({ ...keys, SessionToken: sessionToken }).map(([name, value]) => `<${name}>${value}</${name}>`);
      return `<${action}Response><${action}Result><Credentials>${fields.join("")}</Credentials></${action}Result></${action}Response>`;
    }
    const roleCredentials = { accessKeyId, secretAccessKey, sessionToken, expiration: expiration.getTime() };
    return JSON.stringify(service === "sso" ? { roleCredentials } : { ...keys, Token: sessionToken });
  }
}
