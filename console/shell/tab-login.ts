/**
 * Whom this tab calls as, and all that changes it: links, logins, logouts and refusals.
 * It must never leave one user's unsaved text to the next, nor drop it without asking.
 */
import { Admin } from "../../src/api/gen/admin_pb.ts";
import { Auth } from "../../src/api/gen/etcd/rpc_pb.ts";
import { hasServerCode } from "../members/call-error.ts";
import { endToken, type Notice } from "../members/end-token.ts";
import { Identity } from "../members/identity.ts";
import type { Cluster, Members } from "../members/members.ts";
import { isConsoleToken, isLoggedOut, type Login, markLoggedOut, storedLogin, storeLogin, takeToken, VISITOR } from "../members/token.ts";
import { dropDrafts, hasUnsaved } from "../views/keys/drafts.ts";
import { saveJobs } from "../views/keys/folder/jobs.ts";

/** Whether unsaved text may be dropped, so that `action` can be done. */
export type Question = { readonly action: "log in" | "log out"; readonly proceed: () => void };

export type TabState = {
  /** Whether the login form stands in place of the page. */
  readonly needsLogin: boolean;
  readonly notice: Notice | undefined;
  readonly question: Question | undefined;
};

const DAMAGED = "This link is damaged. Copy all of what `synod console` prints.";
const LOGGED_OUT = "This link has ended with a logout. `synod console` prints a new one.";
const REFUSED = "The server does not accept this link: it has ended, or is for another cluster. `synod console` prints a new one.";

export class TabLogin {
  readonly members: Members;
  state: TabState = { needsLogin: false, notice: undefined, question: undefined };
  onChange: () => void = () => {};

  constructor(members: Members) {
    this.members = members;
    members.onLoginNeeded = (ended) => {
      if (ended.hasConsoleToken) {
        this.forgetLink();
      }
      this.update({ needsLogin: true });
    };
  }

  /** To be called before anything else reads the address. */
  start(): void {
    this.resume();
    this.takeLink("");
    addEventListener("hashchange", ({ oldURL }) => this.takeLink(new URL(oldURL).hash));
    addEventListener("storage", () => {
      if (isLoggedOut(this.members.identity.token)) {
        clearAddress();
        this.resume({ text: "You have logged out in another tab.", isHot: false });
      }
    });
    // A page that comes back from the browser's cache has missed what the tab did meanwhile, and holds text that may have been dropped.
    addEventListener("pageshow", ({ persisted }) => {
      if (persisted && storedLogin().token !== this.members.identity.token) {
        dropDrafts();
        document.body.replaceChildren();
        location.reload();
      }
    });
  }

  logIn(login: Login): void {
    const earlier = storedLogin().user;
    const proceed = (): void => {
      if (earlier !== "" && login.user !== "" && login.user !== earlier) {
        clearAddress();
      }
      storeLogin(login);
      this.resume();
    };
    login.user === earlier ? proceed() : this.dropDraftsTo("log in", proceed);
  }

  /** The tab is logged out at once, whatever the servers answer. */
  logOut(cluster: Cluster | undefined): void {
    const { user, token } = this.members.identity;
    this.dropDraftsTo("log out", () => {
      storeLogin(VISITOR);
      markLoggedOut(token);
      clearAddress();
      this.resume();
      this.update({ needsLogin: user !== "", notice: { text: "Telling the servers of your logout …", isHot: false } });
      void endToken(this.members, { user, token }, cluster).then((notice) => {
        if (notice.isHot || this.members.identity.token === "") {
          this.update({ notice });
        }
      });
    });
  }

  /** Asks for what no refusal would tell: that users were turned off, and that a link has ended while they are off. */
  async check(): Promise<void> {
    const { members } = this;
    const { identity } = members;
    if (this.state.needsLogin) {
      const { enabled } = await members.read(Auth.method.authStatus, {});
      if (!enabled) {
        this.update({ needsLogin: false });
      }
    } else if (identity.hasConsoleToken) {
      const error = await members.read(Admin.method.checkToken, {}).catch((caught: unknown) => caught);
      if (hasServerCode(error, "access-refused") && identity === members.identity) {
        this.forgetLink();
      }
    }
  }

  update(change: Partial<TabState>): void {
    this.state = { ...this.state, ...change };
    this.onChange();
  }

  /** `fragment`: where the page was before. */
  private takeLink(fragment: string): void {
    const token = takeToken(fragment);
    if (token === undefined) {
      return;
    }
    if (!isConsoleToken(token) || isLoggedOut(token)) {
      this.update({ notice: { text: isConsoleToken(token) ? LOGGED_OUT : DAMAGED, isHot: true } });
    } else {
      this.logIn({ user: "", token });
    }
  }

  private forgetLink(): void {
    storeLogin(VISITOR);
    this.resume({ text: REFUSED, isHot: true });
  }

  /** Goes on as the stored login. */
  private resume(notice?: Notice): void {
    const { user, token } = storedLogin();
    this.members.identity = token === "" ? new Identity("") : new Identity(token, user);
    saveJobs();
    this.update({ needsLogin: false, notice, question: undefined });
  }

  private dropDraftsTo(action: Question["action"], then: () => void): void {
    const proceed = (): void => {
      dropDrafts();
      then();
    };
    hasUnsaved() ? this.update({ question: { action, proceed } }) : proceed();
  }
}

/** The address may name a key that the tab's next user may not read. */
function clearAddress(): void {
  history.replaceState(null, "", "#");
}
