/** Runs one probe on one store, and prints its figures as JSON. Arguments: store, probe, directory. */
import { type Level, PROBES } from './probes.ts';

const [store, probe, directory = ''] = process.argv.slice(2);
// Only one of them is loaded, so that the memory of the other does not count.
const Store: new (location: string) => Level =
  store === 'holdfast'
    ? (await import('@holdfast/level')).HoldfastLevel
    : (await import('classic-level')).ClassicLevel;
const figures = await PROBES[probe as keyof typeof PROBES]((location) => new Store(location), directory);
console.log(JSON.stringify(figures));
