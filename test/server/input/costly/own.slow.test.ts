// Only in a full run.
import { OF_ETCD, testCalls } from "./calls.js";

testCalls((path) => !OF_ETCD.test(path));
