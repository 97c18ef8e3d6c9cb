/** For each data range of a new cluster, a prefix of its keys that no workload uses. */
export const RANGE_PREFIXES: ReadonlyMap<number, string> = new Map([
  [2, 'ash-'],
  [3, 'dusk-'],
  [4, 'pine-'],
  [5, 'zest-'],
]);
