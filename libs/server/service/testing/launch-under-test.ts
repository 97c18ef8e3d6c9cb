import { launch } from '../src/launch.ts';

/** A program that is loaded for ever. */
await launch(() => {
  process.stdout.write('loading\n');
  return new Promise((resolve) => setInterval(resolve, 2 ** 30));
});
