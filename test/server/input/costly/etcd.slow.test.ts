import { OF_ETCD, OF_KEYS, testCalls } from "./calls.ts";

testCalls((path) => OF_ETCD.test(path) && !OF_KEYS.test(path));
