/** Tells the rest of the server of changes of users, before anything that was applied after them reaches a watcher. */
import type { Auth } from "../../kv/auth/auth-table.ts";
import type { AppliedChange } from "../../kv/auth/model.ts";

export class RightsNews {
  private auth: Auth;
  private applied: AppliedChange[] = [];
  private readonly ofRights = new Set<() => void>();
  private readonly ofChanges = new Set<(applied: AppliedChange) => void>();

  constructor(auth: Auth) {
    this.auth = this.follow(auth);
  }

  get listeners(): number {
    return this.ofRights.size + this.ofChanges.size;
  }

  /** Calls `listener` when somebody may have lost a right or a token, also by a snapshot. It may read the store. Returns its end. */
  onRightsChanged(listener: () => void): () => void {
    this.ofRights.add(listener);
    return () => void this.ofRights.delete(listener);
  }

  /** Calls `listener` for each change that this server applies, logins too, and again when a start replays the log. Returns its end. */
  onChange(listener: (applied: AppliedChange) => void): () => void {
    this.ofChanges.add(listener);
    return () => void this.ofChanges.delete(listener);
  }

  /** A slice of a batch was applied, or a snapshot has replaced the state. */
  tell(auth: Auth): void {
    const { applied } = this;
    const isReplaced = auth !== this.auth;
    if (applied.length === 0 && !isReplaced) {
      return;
    }
    this.auth = this.follow(auth);
    this.applied = [];
    for (const one of applied) {
      for (const listener of this.ofChanges) {
        listener(one);
      }
    }
    if (isReplaced || applied.some(({ change }) => change.kind !== "login" && change.kind !== "renewTokens")) {
      this.tellOfRights();
    }
  }

  tellOfRights(): void {
    for (const listener of this.ofRights) {
      listener();
    }
  }

  private follow(auth: Auth): Auth {
    auth.listener = (applied) => this.applied.push(applied);
    return auth;
  }
}
