/** Remembers the certificates that passed a handshake at this server. A call costs nothing here, and nothing is replicated or stored. */
import { certificateIdOf, type Use, type Uses } from "../../api/operator/certificates.ts";
import type { Proof } from "../../grpc/terms/caller.ts";
import type { Admitted } from "../../grpc/tls/server.ts";

/** A daily job stays in the list, also when summer time ends. */
export const REMEMBERED_MS = 26 * 3_600_000;
/** So many uses without a connection survive a sweep, and so many new ones cause the next. */
export const KEPT_MAX = 1024;
const LISTED_MAX = 4 * KEPT_MAX;

type Entry = { readonly use: Use; readonly proof: Proof };

export class CallerCertificates {
  private readonly entries = new Map<string, Entry>();
  private sweepAtSize = 2 * KEPT_MAX;
  /** Until then, a certificate that was dropped for lack of room would have been listed. */
  private lacksUntilMs = 0;

  /** Returns what to call when the connection has ended. */
  note({ address, label, expiresMs, proof }: Admitted): () => void {
    const { commonName, issuer, serial } = label;
    const now = BigInt(Date.now());
    const shown = { commonName, issuer, serial, authority: proof.authority, expiresMs: BigInt(expiresMs) };
    const first = { ...shown, host: address.replace(/:\d+$/, ""), firstMs: now, lastMs: now, connections: 0 };
    const { use } = this.entries.getOrInsert(`${first.host} ${certificateIdOf(first)}`, { use: first, proof });
    use.lastMs = now;
    use.connections++;
    if (this.entries.size >= this.sweepAtSize) {
      this.sweep();
    }
    return () => void use.connections--;
  }

  list(): Uses {
    const all = Array.from(this.entries.values(), ({ use }) => use).filter(isRecent);
    const certificates = all.sort((a, b) => Number(a.expiresMs - b.expiresMs)).slice(0, LISTED_MAX);
    return { certificates, moreCertificates: all.length > LISTED_MAX || Date.now() < this.lacksUntilMs };
  }

  forget(isOver: (entry: Entry) => boolean): void {
    for (const [id, entry] of this.entries) {
      if (isOver(entry)) {
        this.entries.delete(id);
      }
    }
  }

  /** Drops a certificate's further hosts first, as pods bring ever new ones. Then it drops the certificates that last longest. */
  private sweep(): void {
    this.forget(({ use }) => !isRecent(use));
    const closed = Array.from(this.entries.values(), ({ use }) => use).filter(({ connections }) => connections === 0);
    const ranked = [...Map.groupBy(closed.reverse(), certificateIdOf).values()]
      .flatMap((hosts) => hosts.map((use, rank) => ({ use, rank })))
      .sort((a, b) => a.rank - b.rank || Number(a.use.expiresMs - b.use.expiresMs));
    const dropped = new Set(ranked.slice(KEPT_MAX).map(({ use }) => use));
    this.forget(({ use }) => dropped.has(use));
    this.lacksUntilMs = dropped.size > 0 ? Date.now() + REMEMBERED_MS : this.lacksUntilMs;
    this.sweepAtSize = this.entries.size + KEPT_MAX;
  }
}

/** The time counts from the handshake: a lasting connection that ends has moved to another server, if its program still runs. */
function isRecent({ connections, lastMs }: Use): boolean {
  return connections > 0 || Date.now() - Number(lastMs) < REMEMBERED_MS;
}
