/** What the story for beginners shows. Each story checks the rest itself, when it chooses its seed. */
import { match } from "node:assert/strict";
import { test } from "node:test";
import { drain } from "../testing/drain.ts";
import { recordStory } from "./stories.ts";

test("basics has the four phases, from its first election on", async () => {
  const { steps } = await recordStory("basics", { command: "", revision: "", drain, everything: false });
  match(steps.map(({ text }) => text).join("\n"), /sends prepare .*sends promise .*sends propose [^\n]* put city.*sends inform /s);
});
