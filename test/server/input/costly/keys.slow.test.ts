import { OF_KEYS, testCalls } from "./calls.js";

testCalls((path) => OF_KEYS.test(path));
