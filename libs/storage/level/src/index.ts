export { HoldfastLevel } from './holdfast-level.ts';
export type {
  BatchOptions,
  DelOptions,
  HoldfastLevelOptions,
  PutOptions,
  ReadOptions,
  WriteOptions,
} from './level-options.ts';
