/** Makes a command say, as it exits, for how many of its files V8 has accepted code from the cache. */

const COUNTER = `
  import vm from "node:vm";
  const counts = { hits: 0, misses: 0 };
  vm.Script = class extends vm.Script {
    constructor(...args) {
      super(...args);
      counts[this.cachedDataRejected === false ? "hits" : "misses"]++;
    }
  };
  process.on("exit", () => console.error(counts.hits, "cache hits,", counts.misses, "misses"));`;

/** A value for NODE_OPTIONS, without spaces. */
export const COUNT_CACHE_HITS = `--import=data:text/javascript,${encodeURIComponent(COUNTER)}`;
/** Finds both numbers on stderr. */
export const CACHE_HITS = /(\d+) cache hits, (\d+) misses/;
