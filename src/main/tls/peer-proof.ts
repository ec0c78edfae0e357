/**
 * Tells servers from users where the TLS handshake cannot: a certificate that client_ca covers too, as under kubeadm, may be a user's. It
 * proves a server only together with the secret, or as a member. That member's host must be in it, or the member must vouch for it.
 */
import { splitAddress } from "../../base/address.ts";
import type { PeerLinks } from "../../core/links/peer-links.ts";
import type { Caller, SharedCertificate } from "../../grpc/terms/caller.ts";
import { type Metadata, metadataGet } from "../../grpc/terms/metadata.ts";
import { runInHeaders } from "../adapters/grpc-peer-transport.ts";
import type { Credentials } from "./credentials.ts";

/** In the answer to a stream: the fingerprint of the certificate with which the answering server calls. */
const CALLS_WITH = "synod-calls-with";

const REMEDY =
  "If it was removed, stop it. A new server needs `etcdctl member add`, or the cluster's secret. " +
  "Or list all servers in peer_names (--peer-cert-allowed-cn)";

/** A call at my_paxos. */
export type PeerCall = { readonly caller: Caller; readonly metadata: Metadata };

/** How a server's calls are known. */
type Word = { readonly fingerprint: string | undefined; readonly run: string | undefined };

export type PeerProofOptions = {
  readonly links: Pick<PeerLinks, "addressesLike">;
  /** The addresses that `member add` has reserved. */
  readonly reserved: () => readonly string[];
  readonly credentials: Pick<Credentials, "showsSecret" | "callingFingerprint">;
};

export class PeerProof {
  private readonly options: PeerProofOptions;
  /** By address, what the server there has last answered. */
  private readonly vouched = new Map<string, Word>();

  constructor(options: PeerProofOptions) {
    this.options = options;
  }

  /** For the answers to other servers' streams. */
  get answerHeaders(): Metadata {
    const { callingFingerprint } = this.options.credentials;
    return callingFingerprint === undefined ? [] : [[CALLS_WITH, callingFingerprint]];
  }

  /** The server at `peer` has answered our stream. Its certificate for that host was verified. */
  onAnswer(peer: string, headers: Metadata): void {
    this.vouched.set(peer, { fingerprint: metadataGet(headers, CALLS_WITH)?.toString(), run: runInHeaders(headers) });
    const dialled = this.options.links.addressesLike();
    for (const address of this.vouched.keys()) {
      if (!dialled.includes(address)) {
        this.vouched.delete(address);
      }
    }
  }

  /** Why the caller is not taken for the server at `claimed`, or for any server if it claims no address. Null if it is. */
  doubt(call: PeerCall, claimed?: string): string | null {
    const { links, credentials } = this.options;
    const certificate = sharedCertificateOf(call);
    if (certificate === undefined || credentials.showsSecret(call.metadata, certificate.fingerprint)) {
      return null;
    }
    const members = links.addressesLike(claimed);
    if (members.some((member) => namesHostOf(call, member) || this.isVouched(call, member))) {
      return null;
    }
    if (claimed !== undefined && this.maySpellReserved(call, claimed)) {
      return null;
    }
    const lack = members.length === 0 ? `${claimed} is no member` : `it does not name the host of ${claimed ?? "any member"}`;
    return `the caller's certificate may be a user's, since client_ca covers it, and ${lack}. ${REMEDY}`;
  }

  /** Anybody can learn a run, so it counts only for a server that names no fingerprint: a build of level 13, during an upgrade. */
  private isVouched(call: PeerCall, member: string): boolean {
    const { fingerprint, run } = this.vouched.get(member) ?? {};
    return fingerprint === undefined
      ? run !== undefined && run === runInHeaders(call.metadata)
      : fingerprint === sharedCertificateOf(call)?.fingerprint;
  }

  /** A new server learns how its address was reserved only from our answer to its Hello (`membership/spelling.ts`). */
  private maySpellReserved(call: PeerCall, claimed: string): boolean {
    const { port } = splitAddress(claimed);
    return (
      namesHostOf(call, claimed) &&
      this.options.reserved().some((address) => splitAddress(address).port === port && namesHostOf(call, address))
    );
  }
}

/** Whether the caller's certificate may be a user's, and is valid for the host of `address`. */
export function namesHostOf(call: PeerCall, address: string): boolean {
  return sharedCertificateOf(call)?.isFor(splitAddress(address).host) === true;
}

function sharedCertificateOf({ caller: { proof } }: PeerCall): SharedCertificate | undefined {
  return proof?.kind === "certificate" ? proof.mayBeUsers : undefined;
}
