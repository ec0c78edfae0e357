import { OF_KEYS, testCalls } from "./calls.ts";

testCalls((path) => OF_KEYS.test(path));
