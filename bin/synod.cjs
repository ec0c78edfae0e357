/** For `node FLAGS bin/synod.cjs`: starts the command with those flags, and no others. */
process.argv[1] = require("node:path").join(__dirname, "synod");
require(process.argv[1]);
