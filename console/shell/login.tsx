/** The form that stands in place of the page while the servers want a login. It must never keep the password. */
import type { JSX } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { Auth } from "../../src/api/gen/etcd/rpc_pb.ts";
import { messageOf } from "../../src/base/errors.ts";
import { hasServerCode, refusalOf } from "../members/call-error.ts";
import type { Members } from "../members/members.ts";

/** A password is slow to check, and waits behind those of others. */
const LOGIN_MS_MIN = 20_000;

type Props = {
  readonly members: Members;
  /** The user whose login has ended; "" if there was none. */
  readonly earlier: string;
  /** Both are "" if the cluster has turned its users off meanwhile. */
  readonly onLogin: (login: { readonly user: string; readonly token: string }) => void;
};

export function Login({ members, earlier, onLogin }: Props): JSX.Element {
  const [user, setUser] = useState(earlier);
  const [password, setPassword] = useState("");
  const [problem, setProblem] = useState("");
  const [isBusy, setBusy] = useState(false);
  const first = useRef<HTMLInputElement>(null);
  useLayoutEffect(() => {
    document.title = "Log in: Synod";
    first.current?.focus();
  }, []);
  const submit = async (): Promise<void> => {
    setBusy(true);
    setProblem("");
    try {
      const { token } = await members.read(Auth.method.authenticate, { name: user, password }, { timeoutMs: LOGIN_MS_MIN });
      onLogin({ user, token });
    } catch (error) {
      if (hasServerCode(error, "auth-not-enabled")) {
        onLogin({ user: "", token: "" });
      } else {
        setProblem(problemOf(error));
      }
    }
    setBusy(false);
  };
  const onSubmit = (event: Event): void => {
    event.preventDefault();
    if (!isBusy) {
      void submit();
    }
  };
  return (
    <main class="wrap login">
      <h1>Log in to Synod</h1>
      {earlier !== "" && <p class="note">Your login has ended. Log in again: changes that you have not saved are kept.</p>}
      <form method="post" onSubmit={onSubmit}>
        <label for="user">User</label>
        <input
          ref={earlier === "" ? first : null}
          id="user"
          type="text"
          required
          autocomplete="username"
          autocapitalize="none"
          spellcheck={false}
          value={user}
          onInput={({ currentTarget }) => setUser(currentTarget.value)}
        />
        <label for="password">Password</label>
        <input
          ref={earlier === "" ? null : first}
          id="password"
          type="password"
          autocomplete="current-password"
          value={password}
          onInput={({ currentTarget }) => setPassword(currentTarget.value)}
        />
        <button type="submit" class="main">
          {isBusy ? "Logging in …" : "Log in"}
        </button>
      </form>
      <p role="alert" class={problem === "" ? "" : "note hot"}>
        {problem}
      </p>
      {!isSecureContext && <p class="note hot">This connection is not encrypted: others on the network can read your password.</p>}
      <p class="small soft">
        No password? Open the address that <code>synod console</code> prints. It counts as root.
      </p>
    </main>
  );
}

function problemOf(error: unknown): string {
  if (refusalOf(error) === "not ready") {
    return "The server answers, but cannot check a login now: that needs a quorum. The address that synod console prints needs none.";
  }
  return hasServerCode(error, "auth-failed") ? "The name or the password is wrong." : `The login failed: ${messageOf(error)}`;
}
