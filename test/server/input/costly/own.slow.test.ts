// Only in a full run.
import { OF_ETCD, testCalls } from "./calls.ts";

testCalls((path) => !OF_ETCD.test(path));
