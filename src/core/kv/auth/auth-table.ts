/** Holds users, roles and tokens, their share of the state hash, and each role's merged ranges. The rules are in `apply-auth.ts`. */
import { ByteWriter, MalformedBytes } from "../../../base/bytes.ts";
import { surplusOf } from "../surplus.ts";
import { HASH_SEED, HashSum, ItemHasher } from "../versions/state-hash.ts";
import { type AuthItem, writeItem } from "./codec.ts";
import {
  type AppliedChange,
  AUTH_ITEM_BYTES,
  type Caller,
  FIRST_USER,
  OPERATOR,
  ROOT,
  type Role,
  SERVER,
  STRANGER,
  TOKENS_A_USER_MAX,
  TOKENS_A_USER_MIN,
  TOKENS_MAX,
  type Token,
  type User,
} from "./model.ts";
import { type RoleRanges, rangesOfRole } from "./ranges.ts";

/** The memory that a user, a role, a granted role or a permission may take beyond what it counts in `sum`, merged ranges included. */
const ITEM_HEAP_BYTES = 448;
/** The memory of a token, and as much for the set of a user who has any. */
const TOKEN_BYTES = 192;

const NO_RANGES: RoleRanges = { read: [], write: [] };
const ONLY_ROOT: readonly string[] = [ROOT];

/** The users as all but the state machine see them. */
export type Auth = Readonly<
  Pick<AuthTable, "isEnabled" | "revision" | "isUnused" | "hasHadUsers" | "users" | "roles" | "tokens" | "memoryBytes">
> &
  Pick<AuthTable, "listener" | "userOf" | "rolesOf" | "rangesOf" | "tokenBytes" | "surplusTokens">;

export class AuthTable {
  isEnabled = false;
  /** etcd's auth revision: it rises with each change of a user, a role or a prefix's quota, and with disabling. */
  revision = 1;
  /** The id that the next user gets. */
  nextUser: number = FIRST_USER;
  /** Told of each change as it is applied. Must not call the store. */
  listener: ((applied: AppliedChange) => void) | undefined;
  /** Sum over all items; its `bytes` are those of users and roles. */
  readonly sum = new HashSum();
  /** The memory of users and roles. */
  memoryBytes = 0;
  /** The tokens' share of `sum`, so that all can end in one step. */
  private tokenSum = new HashSum();
  private readonly usersByName = new Map<string, User>();
  private readonly usersById = new Map<Caller, User>();
  private readonly rolesByName = new Map<string, Role>();
  private readonly tokensByDigest = new Map<string, Token>();
  /** Oldest first. */
  private readonly tokensByUser = new Map<Caller, Set<Token>>();
  /** Merged when they are first needed. They are kept for each role, because a copy for each user would grow with users times rights. */
  private readonly rangesByRole = new WeakMap<Role, RoleRanges>();
  private readonly hasher = new ItemHasher();
  private readonly tokenWriter = new ByteWriter();

  /** Whether there never was a user, a role or a quota. Such a state has the snapshot and the hash of the levels before users. */
  get isUnused(): boolean {
    return this.revision === 1 && this.sum.count === 0;
  }

  get hasHadUsers(): boolean {
    return this.nextUser > FIRST_USER;
  }

  /** By name. */
  get users(): ReadonlyMap<string, User> {
    return this.usersByName;
  }

  /** By name. The role root is here only if it was added. */
  get roles(): ReadonlyMap<string, Role> {
    return this.rolesByName;
  }

  /** By digest, oldest first. */
  get tokens(): ReadonlyMap<string, Token> {
    return this.tokensByDigest;
  }

  /** The memory of tokens. */
  get tokenBytes(): number {
    return TOKEN_BYTES * (this.tokensByDigest.size + this.tokensByUser.size);
  }

  /** The digests of the tokens to end so that the rest take at most `bytesMax`. */
  surplusTokens(bytesMax: number): string[] {
    const holdings = [...this.tokensByUser.values()].map((items) => ({ items, bytes: TOKEN_BYTES * (items.size + 1) }));
    const bytesOf = ({ user }: Token): number => (this.tokensByUser.get(user)?.size === 1 ? 2 : 1) * TOKEN_BYTES;
    return Array.from(surplusOf(holdings, bytesMax, bytesOf), ({ digest }) => digest);
  }

  userOf(caller: Caller): User | undefined {
    return this.usersById.get(caller);
  }

  /** Undefined for nobody, and for a user that was deleted. */
  rolesOf(caller: Caller): readonly string[] | undefined {
    if (caller >= FIRST_USER) {
      return this.usersById.get(caller)?.roles;
    }
    if (caller === SERVER || caller === OPERATOR) {
      return ONLY_ROOT;
    }
    return caller === STRANGER ? [] : undefined;
  }

  /** The keys that the permissions of the role with this name open. `rights.ts` lets root pass without them. */
  rangesOf(name: string): RoleRanges {
    const role = this.rolesByName.get(name);
    if (role === undefined) {
      return NO_RANGES;
    }
    return this.rangesByRole.getOrInsertComputed(role, rangesOfRole);
  }

  /** Adds a user, or replaces the one with this id. */
  setUser(user: User): void {
    const before = this.usersById.get(user.id);
    this.account(before && { kind: "user", user: before }, { kind: "user", user });
    this.usersByName.set(user.name, user);
    this.usersById.set(user.id, user);
  }

  deleteUser(user: User): void {
    this.endTokensOf(user.id);
    this.account({ kind: "user", user }, undefined);
    this.usersByName.delete(user.name);
    this.usersById.delete(user.id);
  }

  /** Adds a role, or replaces the one with this name. */
  setRole(role: Role): void {
    const before = this.rolesByName.get(role.name);
    this.account(before && { kind: "role", role: before }, { kind: "role", role });
    this.rolesByName.set(role.name, role);
  }

  deleteRole(role: Role): void {
    this.account({ kind: "role", role }, undefined);
    this.rolesByName.delete(role.name);
  }

  /** Makes room for the token among those of its user, and adds it. */
  login(token: Token): void {
    this.endToken(token.digest);
    const own = this.tokensByUser.get(token.user);
    if (own !== undefined && own.size >= (this.tokensByDigest.size >= TOKENS_MAX ? TOKENS_A_USER_MIN : TOKENS_A_USER_MAX)) {
      const [oldest] = own;
      this.endToken((oldest as Token).digest);
    }
    this.addToken(token);
  }

  renewToken(digest: string, slot: number): void {
    const token = this.tokensByDigest.get(digest);
    if (token !== undefined) {
      this.endToken(digest);
      this.addToken({ ...token, slot });
    }
  }

  endToken(digest: string): void {
    const token = this.tokensByDigest.get(digest);
    if (token === undefined) {
      return;
    }
    this.hash({ kind: "token", token }, "subtract");
    this.tokensByDigest.delete(digest);
    const own = this.tokensByUser.get(token.user);
    if (own?.delete(token) === true && own.size === 0) {
      this.tokensByUser.delete(token.user);
    }
  }

  endTokensOf(user: Caller): void {
    for (const { digest } of this.tokensByUser.get(user) ?? []) {
      this.endToken(digest);
    }
  }

  endAllTokens(): void {
    this.sum.copyFrom(this.sum.minus(this.tokenSum));
    this.tokenSum = new HashSum();
    this.tokensByDigest.clear();
    this.tokensByUser.clear();
  }

  /** All items as they are now, for a snapshot. Later changes do not show in them. */
  items(): Iterable<AuthItem> {
    return itemsOf([...this.rolesByName.values()], [...this.usersById.values()], [...this.tokensByDigest.values()]);
  }

  /** Adds an item of a snapshot. Throws MalformedBytes. */
  restore(item: AuthItem): void {
    if (item.kind === "role" && !this.rolesByName.has(item.role.name)) {
      this.setRole(item.role);
    } else if (item.kind === "user" && !this.usersByName.has(item.user.name) && !this.usersById.has(item.user.id)) {
      this.setUser(item.user);
    } else if (item.kind === "token" && !this.tokensByDigest.has(item.token.digest)) {
      this.addToken(item.token);
    } else {
      throw new MalformedBytes(`a ${item.kind} twice`);
    }
  }

  private addToken(token: Token): void {
    this.hash({ kind: "token", token }, "add");
    this.tokensByDigest.set(token.digest, token);
    this.tokensByUser.set(token.user, (this.tokensByUser.get(token.user) ?? new Set<Token>()).add(token));
  }

  /** A user or a role is replaced. */
  private account(before: AuthItem | undefined, after: AuthItem | undefined): void {
    if (before !== undefined) {
      this.hash(before, "subtract");
    }
    if (after !== undefined) {
      this.hash(after, "add");
    }
  }

  private hash(item: AuthItem, how: "add" | "subtract"): void {
    const writer = item.kind === "token" ? this.tokenWriter.rewind() : new ByteWriter();
    writeItem(writer, item);
    const { high, low } = this.hasher.begin(HASH_SEED.auth).bytes(writer.finish()).end();
    if (item.kind === "token") {
      this.sum[how](high, low, 0);
      this.tokenSum[how](high, low, 0);
      return;
    }
    const items = 1 + partsOf(item);
    const bytes = writer.length + AUTH_ITEM_BYTES * items;
    this.sum[how](high, low, bytes);
    // The range of a single key holds that key once more.
    this.memoryBytes += (how === "add" ? 1 : -1) * (bytes + writer.length + ITEM_HEAP_BYTES * items);
  }
}

function partsOf(item: Exclude<AuthItem, { kind: "token" }>): number {
  return item.kind === "role" ? item.role.permissions.length : item.user.roles.length;
}

function* itemsOf(roles: readonly Role[], users: readonly User[], tokens: readonly Token[]): Generator<AuthItem, void, undefined> {
  for (const role of roles) {
    yield { kind: "role", role };
  }
  for (const user of users) {
    yield { kind: "user", user };
  }
  for (const token of tokens) {
    yield { kind: "token", token };
  }
}
