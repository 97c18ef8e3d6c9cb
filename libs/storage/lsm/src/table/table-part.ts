import type { TableInfo } from './table-info.ts';
import { KIND_DELETE } from '../memtable/record.ts';

/** The sorted sequences of blocks in a table. Each version is in exactly one of them (ADR 0153). */
export const Part = {
  /** The newest version of each key in the table, if it is a put. */
  values: 0,
  /** The newest version of each key in the table, if it is a tombstone. */
  tombstones: 1,
  /** All other versions. */
  history: 2,
} as const;
export type Part = (typeof Part)[keyof typeof Part];

export const PARTS: readonly Part[] = [Part.values, Part.tombstones, Part.history];

/** The number of versions in one part of a table. */
export function countEntries({ entries, tombstones, superseded = 0 }: TableInfo, part: Part): number {
  if (part === Part.values) return entries - tombstones - superseded;
  return part === Part.tombstones ? tombstones : superseded;
}

/** The part for a version. @param isSuperseded whether the table has a newer version of its key */
export function choosePart(kind: number, isSuperseded: boolean): Part {
  if (isSuperseded) return Part.history;
  return kind === KIND_DELETE ? Part.tombstones : Part.values;
}
