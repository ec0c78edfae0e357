/** Starts the web page. It must never write text of the cluster as markup: keys and values may hold anything. */
import { render } from "preact";
import { Members } from "./members/members.ts";
import { Relay } from "./members/relay.ts";
import { keepFocus } from "./shell/focus.ts";
import { Gate } from "./shell/gate.tsx";
import { TabLogin } from "./shell/tab-login.ts";
import { applyTheme } from "./shell/theme.ts";

applyTheme();
keepFocus();
const tab = new TabLogin(new Members({ home: location.host, scheme: location.protocol, token: "", send: new Relay().send }));
tab.start();
render(<Gate tab={tab} />, document.body);
