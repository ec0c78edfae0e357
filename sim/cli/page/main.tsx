/** Starts the page of `--html`, from the recording in the same file. It must never write a sentence as markup: keys may hold anything. */
import { render } from "preact";
import { onShortcutKey } from "../../../console/shell/shortcuts.ts";
import "../../../console/shell/tokens.css";
import "../../../console/shell/base.css";
import type { Recording } from "../../narrate/recording.ts";
import { filmOf } from "./film.ts";
import { Page } from "./page.tsx";

const bytes = Uint8Array.from(atob(document.getElementById("recording")?.textContent ?? ""), (char) => char.charCodeAt(0));
const recording = (await new Response(new Blob([bytes]).stream().pipeThrough(new DecompressionStream("gzip"))).json()) as Recording;
document.title = `${recording.title} · Synod`;
addEventListener("keydown", onShortcutKey);
render(<Page recording={recording} film={filmOf(recording)} />, document.body.appendChild(document.createElement("div")));
