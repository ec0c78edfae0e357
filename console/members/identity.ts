/** Whom the page calls as. It only decides what the page offers: the servers decide what is allowed. */
import type { Permission } from "../../src/api/gen/etcd/auth_pb.ts";

/** The role that allows everything. */
export const ROOT_ROLE = "root";

export class Identity {
  /** "" for a visitor, and with the token of `synod console`. */
  readonly user: string;
  /** "" for a visitor. */
  readonly token: string;
  /** The user's roles; undefined until they are known. */
  roles: readonly string[] | undefined;
  /** Those of all its roles; none for root. */
  permissions: readonly Permission[] = [];
  /** Rises with each change of any user or role. */
  rightsRevision = 0n;

  constructor(token: string, user = "") {
    this.token = token;
    this.user = user;
  }

  /** Whether the page may try to change keys. */
  get mayWrite(): boolean {
    return this.token !== "";
  }

  /** Whether the page has the token of `synod console`, which counts as root. */
  get hasConsoleToken(): boolean {
    return this.token !== "" && this.user === "";
  }

  /** Whether the page may change members. */
  get isRoot(): boolean {
    return this.hasConsoleToken || this.roles?.includes(ROOT_ROLE) === true;
  }

  /** Whether a user is logged in who is known to lack the role root. */
  get isLimited(): boolean {
    return this.roles !== undefined && !this.isRoot;
  }
}
