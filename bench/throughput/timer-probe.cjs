// Loaded into a server of Synod to count the timers that fire. SIGUSR2 writes the count to the file TIMERS_FILE.PID.
// It is plain JavaScript, because Node's stripper of types would add to the server's memory.
const { writeFileSync } = require("node:fs");

let fired = 0;

for (const name of ["setTimeout", "setInterval"]) {
  const set = globalThis[name];
  globalThis[name] = (callback, ms, ...values) =>
    set(() => {
      fired++;
      callback(...values);
    }, ms);
}

process.on("SIGUSR2", () => writeFileSync(`${process.env.TIMERS_FILE}.${process.pid}`, `${fired}\n`));
