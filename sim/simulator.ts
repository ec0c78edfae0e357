/**
 * The simulator as one module. The command line loads either this one or, to show a planted bug, the same file of a copy of the program
 * that has the bug.
 */
export { addResult, type BatchOptions, type BatchTotals, newTotals, runSeeds } from "./batch.ts";
export { DEMO_LIST, type DemoOptions, runDemo } from "./demos/run-demo.ts";
export { Narrator, type NarratorOptions } from "./narrate/narrator.ts";
export { type RunResult, runScenario } from "./run.ts";
export { type DrawOptions, drawScenario } from "./scenario/draw.ts";
