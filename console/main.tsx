/** Starts the web page. It must never write text of the cluster as markup: keys and values may hold anything. */
import { render } from "preact";
import { Members } from "./members/members.js";
import { Relay } from "./members/relay.js";
import { keepFocus } from "./shell/focus.js";
import { Gate } from "./shell/gate.js";
import { TabLogin } from "./shell/tab-login.js";
import { applyTheme } from "./shell/theme.js";

applyTheme();
keepFocus();
const tab = new TabLogin(new Members({ home: location.host, scheme: location.protocol, token: "", send: new Relay().send }));
tab.start();
render(<Gate tab={tab} />, document.body);
