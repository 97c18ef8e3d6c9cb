export { MerkleTree, LeafScan } from './merkle-tree.ts';
export { type HintLimits, keepsHints } from './hint-window.ts';
export { toLevel, requiredReplicas } from './levels.ts';
export { SettlingWatch } from './settling-watch.ts';
export { stampAfter } from './stamp.ts';
export { hashBytes } from './version-hash.ts';
export { addToCounter, COUNTER_MAX, sumCounter } from './counter-values.ts';
export {
  CONCURRENT_BYTES_MAX,
  CONCURRENT_VALUES_MAX,
  type Content,
  isWithinLimits,
  withoutRepeated,
  writeConcurrent,
} from './concurrent-values.ts';
export {
  changeSet,
  listElements,
  isSetWithinLimits,
  SET_BYTES_MAX,
  SET_ELEMENTS_MAX,
  type SetChange,
} from './set-values.ts';
export {
  clearDotted,
  decodeContext,
  decodeDotted,
  type DottedValues,
  encodeContext,
  encodeDotted,
  includes,
  latestRevision,
  mergeDotted,
  NO_VALUES,
  withoutReplaced,
} from './dotted-values.ts';
export { readRetry, withRetries } from './retried-values.ts';
