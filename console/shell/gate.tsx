/** Shows the page, or the login form from the moment that the servers want one. It must never leave one user's data for the next. */
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { usePoll } from "../members/poll.ts";
import { storedLogin } from "../members/token.ts";
import { Banner } from "../parts/banner.tsx";
import { Question } from "../parts/question.tsx";
import { Login } from "./login.tsx";
import { LogoutContext } from "./logout.tsx";
import { Shell } from "./shell.tsx";
import type { TabLogin } from "./tab-login.ts";
import "./gate.css";

const CHECK_EVERY_MS = 2000;

export function Gate({ tab }: { readonly tab: TabLogin }): JSX.Element {
  const [{ needsLogin, notice, question }, setState] = useState(tab.state);
  tab.onChange = () => setState(tab.state);
  const { members } = tab;
  const { token } = members.identity;
  usePoll(CHECK_EVERY_MS, () => tab.check(), token);
  return (
    <LogoutContext.Provider value={(cluster) => tab.logOut(cluster)}>
      <div role="status">
        {notice !== undefined && (
          <Banner isHot={notice.isHot} onDismiss={() => tab.update({ notice: undefined })}>
            {withCommands(notice.text)}
          </Banner>
        )}
      </div>
      {needsLogin ? (
        <Login members={members} earlier={storedLogin().user} onLogin={(login) => tab.logIn(login)} />
      ) : (
        <Shell key={token} members={members} />
      )}
      {question !== undefined && (
        <Question
          title="Discard your changes?"
          answers={[{ label: `Discard and ${question.action}`, isHarmful: true, act: question.proceed }]}
          refusal="Keep my changes"
          onClose={() => tab.update({ question: undefined })}
        >
          <p>
            Keys has changes that are not saved. They are lost if you {question.action === "log in" ? "log in as somebody else" : "log out"}
            .
          </p>
        </Question>
      )}
    </LogoutContext.Provider>
  );
}

/** What stands between backticks is a command. */
function withCommands(text: string): ReadonlyArray<string | JSX.Element> {
  return text.split("`").map((part, index) => (index % 2 === 0 ? part : <code key={index}>{part}</code>));
}
