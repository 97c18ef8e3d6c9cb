/**
 * `node --expose-gc --initial-old-space-size=512 libs/io/bench/transient-map.ts map|transient`: what it costs to pass a million
 * short-lived objects through a long-lived collection.
 */
import { TransientMap } from '../src/transient-map.ts';

const OBJECTS = 1_000_000;
const IN_PROGRESS = 64;

const map = process.argv[2] === 'map' ? new Map<number, object>() : new TransientMap<number, object>();
for (let i = 0; i < OBJECTS; i++) {
  // In a server, this happens by itself: the table reaches the old generation.
  if (i === IN_PROGRESS) for (let times = 0; times < 2; times++) globalThis.gc?.();
  map.set(i, Array<number>(100));
  map.delete(i - IN_PROGRESS);
}
const { user, system } = process.cpuUsage();
console.log(`${Math.round((user + system) / 1000)} ms, ${Math.round(process.memoryUsage.rss() / 1e6)} MB`);
