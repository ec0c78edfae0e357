/**
 * Asks servers for their status with whatever gets in: the caller's login or certificate, else the cluster's secret. A login needs a
 * quorum, and a status is needed most without one. It must never let the secret cover up a wrong password.
 */

import type { StatusResponse } from "../api/gen/admin_pb.ts";
import type { Refusal } from "../api/operator/gather.ts";
import { failedBy, hasServerCode } from "../client/calls/call-error.ts";
import { StoreError } from "../client/error.ts";
import { REFUSED } from "../grpc/tls/reasons.ts";
import { AdminClient, type AdminOptions, bySpareSecret, isCallerRefused } from "./admin-client.ts";

export class StatusClient {
  private readonly options: AdminOptions;
  private readonly clients: AdminClient[] = [];
  private first: Promise<AdminClient> | undefined;
  /** Null if there is no secret, or the first client shows nothing else. */
  private bySecret: AdminClient | null | undefined;
  private isSecretAccepted = false;
  /** Why the login could not be checked. The first client then goes without it. */
  private loginFailure: StoreError | undefined;

  constructor(options: AdminOptions) {
    this.options = options;
  }

  /** As `AdminClient.status`. */
  async status(where: { readonly endpoint?: string; readonly probe?: boolean } = {}): Promise<StatusResponse> {
    this.first ??= this.logIn();
    const first = await this.first;
    try {
      return await first.status(where);
    } catch (error) {
      const second = this.refusalOf(error) === undefined ? null : this.secretClient();
      if (second === null) {
        throw this.explained(error);
      }
      const status = await second.status(where).catch((other: unknown) => {
        // A secret that no server has accepted may be another cluster's, so its failure says little.
        throw this.isSecretAccepted ? other : this.explained(error);
      });
      this.isSecretAccepted = true;
      return status;
    }
  }

  /** What a failure of `status` says about the server; undefined if nothing shows that it runs. */
  refusalOf(error: unknown): Refusal | undefined {
    if (!(error instanceof StoreError)) {
      return undefined;
    }
    const cause: { readonly ending?: unknown } = error.cause ?? {};
    if (isCallerRefused(error)) {
      return "refuses us";
    }
    return error.code === "unavailable" && cause.ending === "answered" ? "not ready" : undefined;
  }

  isStarting(error: unknown): boolean {
    return error instanceof StoreError && hasServerCode(error, "starting");
  }

  lacksTls(error: unknown): boolean {
    return error instanceof StoreError && (failedBy(error, REFUSED.noTls) || failedBy(error, REFUSED.noCommonCipher));
  }

  close(): void {
    for (const client of this.clients) {
      client.close();
    }
  }

  [Symbol.dispose](): void {
    this.close();
  }

  /** Tries the login once, so that its failure is not taken for that of each server. */
  private async logIn(): Promise<AdminClient> {
    const client = this.open(this.options);
    try {
      await (this.options.login && client.status());
      return client;
    } catch (error) {
      if (!(error instanceof StoreError) || hasServerCode(error, "auth-failed")) {
        throw error;
      }
      if (this.refusalOf(error) === "refuses us") {
        return client;
      }
      this.loginFailure = error;
      return this.open({ ...this.options, login: undefined });
    }
  }

  private secretClient(): AdminClient | null {
    if (this.bySecret === undefined) {
      const { secret, login } = this.options;
      const options = secret === undefined ? bySpareSecret(this.options) : login && { ...this.options, login: undefined };
      this.bySecret = options === undefined ? null : this.open(options);
    }
    return this.bySecret;
  }

  /** A server that asks for the login which we had to leave out does not refuse us. */
  private explained(error: unknown): unknown {
    const { loginFailure } = this;
    if (loginFailure === undefined || !(error instanceof StoreError) || !hasServerCode(error, "user-empty")) {
      return error;
    }
    const { endpoint } = error;
    return new StoreError(
      `${endpoint} answers, but a login needs a quorum (${loginFailure.message})`,
      { code: "unavailable", endpoint },
      { ending: "answered" }, // without the server's code, whose hint would ask for a login
    );
  }

  private open(options: AdminOptions): AdminClient {
    const client = new AdminClient(options);
    this.clients.push(client);
    return client;
  }
}
