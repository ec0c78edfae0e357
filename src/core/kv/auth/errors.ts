/** The refusals that concern users, with etcd's texts. Their order and count give numbers in the codec: add new ones in ../error.ts. */
export const AUTH_ERROR_TEXTS = {
  "user-empty": "etcdserver: user name is empty",
  "invalid-auth-token": "etcdserver: invalid auth token",
  "auth-revision-old": "etcdserver: revision of auth store is old",
  "permission-denied": "etcdserver: permission denied",
  "auth-failed": "etcdserver: authentication failed, invalid user ID or password",
  "auth-not-enabled": "etcdserver: authentication is not enabled",
  "root-user-missing": "etcdserver: root user does not exist",
  "root-role-missing": "etcdserver: root user does not have root role",
  "invalid-auth-management": "etcdserver: invalid auth management",
  "user-exists": "etcdserver: user name already exists",
  "user-not-found": "etcdserver: user name not found",
  "role-exists": "etcdserver: role name already exists",
  "role-not-found": "etcdserver: role name not found",
  "role-not-granted": "etcdserver: role is not granted to the user",
  "permission-not-granted": "etcdserver: permission is not granted to the role",
  "role-empty": "etcdserver: role name is empty",
  "permission-not-given": "etcdserver: permission not given",
  "too-many-users": "users and roles take all the room that they may have; nothing was changed. Delete some",
} as const;

export type AuthErrorKind = keyof typeof AUTH_ERROR_TEXTS;

export function isAuthError(kind: string): kind is AuthErrorKind {
  return Object.hasOwn(AUTH_ERROR_TEXTS, kind);
}
