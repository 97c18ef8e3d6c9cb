/**
 * Gets and atomic writes of 64 clients in one process, each as often as possible. Prints how many there were per second, the time
 * within which 99 % of them ended, and the number of all operations, with those before the measurement.
 *
 * Arguments: the URL of the database, and seconds for each kind.
 */
import process from 'node:process';

const CLIENTS = 64;
const KEYS = 10_000;
const [url, seconds] = process.argv.slice(2);
const { openKv } = 'Deno' in globalThis ? globalThis.Deno : await import('@deno/kv');
const kv = await openKv(url);
const value = { name: 'Ada', text: 'x'.repeat(80) };
// Node.js cannot read what Deno has written to other servers.
const keyOf = () => ['Deno' in globalThis ? 'deno' : 'node', Math.floor(Math.random() * KEYS)];

const kinds = {
  'atomic write': () => kv.atomic().set(keyOf(), value).commit(),
  get: () => kv.get(keyOf()),
};
for (const [name, run] of Object.entries(kinds)) {
  const times = [];
  let operations = 0;
  const measure = async (untilMs) => {
    for (let sinceMs = performance.now(); sinceMs < untilMs;) {
      await run();
      operations++;
      const nowMs = performance.now();
      times.push(nowMs - sinceMs);
      sinceMs = nowMs;
    }
  };
  for (const length of [seconds / 3, seconds]) {
    times.length = 0;
    const untilMs = performance.now() + length * 1000;
    await Promise.all(Array.from({ length: CLIENTS }, () => measure(untilMs)));
  }
  times.sort((a, b) => a - b);
  const slowest = times[Math.floor(times.length * 0.99)];
  console.log(
    `${name}: ${Math.round(times.length / seconds)} per second, 99 % within ${slowest.toFixed(1)} ms, ${operations} in all`,
  );
}
kv.close();
