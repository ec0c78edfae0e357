/** Starts the web page. It must never write text of the cluster as markup: keys and values may hold anything. */
import { render } from "preact";
import { Members } from "./members/members.js";
import { storedUser, takeToken } from "./members/token.js";
import { keepFocus } from "./shell/focus.js";
import { Gate } from "./shell/gate.js";
import { applyTheme } from "./shell/theme.js";

applyTheme();
keepFocus();
const token = takeToken(location, history, sessionStorage);
const members = new Members({ home: location.host, scheme: location.protocol, token, user: storedUser(sessionStorage) });
render(<Gate members={members} />, document.body);
