import { HEAT_STEP_MS, type HeatColumn, type OperationKind } from './heat-history.ts';
import { rounded } from './history.ts';
import { type InternalKeyspace, nameObject, toObjectKey } from './internal-keys.ts';
import type { Heatmap, HeatRow } from './messages.ts';

/** Length of the family and the keyspace before a user key, in bytes. */
const PREFIX_BYTES = 5;
/** Nodes truncate sampled keys to this length, in bytes. */
const SAMPLED_BYTES_MAX = 64;

export interface HeatmapOptions {
  readonly kind: OperationKind;
  readonly fromMs: number;
  readonly toMs: number;
  readonly rowsMax: number;
  readonly columnsMax: number;
  /** By their ids. */
  readonly internal?: ReadonlyMap<number, InternalKeyspace>;
  /** The current id of each keyspace that a restore has replaced, by its earlier ids. */
  readonly successors?: ReadonlyMap<number, number>;
}

/**
 * Computes the heatmap of keys over time. Keys are grouped into rows with about the same number of operations. A key
 * with more operations has its own row, so a hot key is clearly visible.
 */
export function buildHeatmap(columns: readonly HeatColumn[], options: HeatmapOptions): Heatmap {
  const { kind, fromMs, toMs, rowsMax, columnsMax, internal, successors } = options;
  const merge = ([key, operations]: KeyCount): KeyCount => {
    const { keyspace } = parseTreeKey(key);
    const successor = successors?.get(keyspace);
    if (successor !== undefined) return [withKeyspace(key, successor), operations];
    const found = internal?.get(keyspace);
    return [
      found === undefined
        ? key
        : key.slice(0, PREFIX_BYTES) +
          toObjectKey(found, key.slice(PREFIX_BYTES), key.length >= SAMPLED_BYTES_MAX),
      operations,
    ];
  };
  const merged = Math.max(1, Math.ceil((toMs - fromMs) / HEAT_STEP_MS / columnsMax));
  const stepMs = merged * HEAT_STEP_MS;
  const start = Math.floor(fromMs / stepMs) * stepMs;
  const count = Math.max(1, Math.ceil((toMs - start) / stepMs));
  const seen = columns
    .filter(({ atMs }) => atMs >= start && atMs < start + count * stepMs)
    .map((column) => ({ atMs: column.atMs, keys: [...column[kind]].filter(isOfUsers).map(merge) }));
  const rows = buildRows(
    seen.map(({ keys }) => keys),
    rowsMax,
  );
  const cells = new Float64Array(rows.length * count);
  for (const { atMs, keys } of seen) {
    const x = Math.floor((atMs - start) / stepMs);
    for (const [key, operations] of keys) {
      const y = rowAt(rows, key);
      cells[y * count + x] = (cells[y * count + x] ?? 0) + (operations * 1000) / stepMs;
    }
  }
  return {
    fromMs: start,
    stepMs,
    columns: count,
    rows: rows.map((row) => describeRow(row, internal)),
    cells: Array.from(cells, rounded),
  };
}

type KeyCount = readonly [key: string, operations: number];

interface Keys {
  readonly first: string;
  readonly last: string;
}

function withKeyspace(key: string, keyspace: number): string {
  const bytes = Buffer.from(key, 'latin1');
  bytes.writeUInt32BE(keyspace, 1);
  return bytes.toString('latin1');
}

/** The first keyspace contains metadata of the cluster. */
function isOfUsers([key]: KeyCount): boolean {
  return parseTreeKey(key).keyspace !== 0;
}

function buildRows(all: readonly (readonly KeyCount[])[], rowsMax: number): readonly Keys[] {
  const totals = new Map<string, number>();
  for (const counts of all)
    for (const [key, count] of counts) totals.set(key, (totals.get(key) ?? 0) + count);
  const keys = [...totals].toSorted(([a], [b]) => (a < b ? -1 : 1));
  if (keys.length <= rowsMax) return keys.map(([key]) => ({ first: key, last: key }));
  const share = computeShare(
    keys.map(([, count]) => count).toSorted((a, b) => b - a),
    rowsMax,
  );
  const rows: Keys[] = [];
  let open: { first: string; last: string; count: number; keyspace: string } | undefined;
  for (const [key, count] of keys) {
    const keyspace = key.slice(0, PREFIX_BYTES);
    if (open !== undefined && (open.count + count > share || open.keyspace !== keyspace)) {
      rows.push(open);
      open = undefined;
    }
    open = { first: open?.first ?? key, last: key, count: (open?.count ?? 0) + count, keyspace };
  }
  if (open !== undefined) rows.push(open);
  return rows;
}

/**
 * The most operations of a shared row. Keys with more operations have their own row and are not counted here.
 * @param counts of all keys, in descending order
 */
function computeShare(counts: readonly number[], rowsMax: number): number {
  let rest = counts.reduce((sum, count) => sum + count, 0);
  let rows = rowsMax - 1;
  for (const count of counts) {
    // Two adjacent shared rows have more than one share together. A separate row splits its neighbours.
    if (count <= (2 * rest) / rows || rows <= 4) break;
    rest -= count;
    rows -= 2;
  }
  return (2 * rest) / rows;
}

/** The last row that begins at or before the key. */
function rowAt(rows: readonly Keys[], key: string): number {
  let low = 0;
  let high = rows.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((rows[middle]?.first ?? '') <= key) low = middle + 1;
    else high = middle;
  }
  return Math.max(0, low - 1);
}

function describeRow(keys: Keys, internal: HeatmapOptions['internal']): HeatRow {
  const [{ keyspace, key: first }, { key: last }] = [parseTreeKey(keys.first), parseTreeKey(keys.last)];
  const found = internal?.get(keyspace);
  if (found === undefined) return { keyspace, first, last };
  const { owner = keyspace } = found;
  return {
    keyspace: owner,
    first: nameObject(found, first),
    last: nameObject(found, last),
    isInternal: true,
  };
}

/** The Unicode symbol for a control character, such as `␀`. */
function visible(character: string): string {
  const code = character.charCodeAt(0);
  return code < 0x20 ? String.fromCharCode(0x2400 + code) : '␡';
}

/** Splits a tree key, given as Latin-1 text. A truncated key ends with `…`. */
export function parseTreeKey(text: string): { readonly keyspace: number; readonly key: string } {
  const bytes = Buffer.from(text, 'latin1');
  if (bytes.length < PREFIX_BYTES) return { keyspace: 0, key: '' };
  const key = bytes
    .subarray(PREFIX_BYTES)
    .toString('utf8')
    .replaceAll(/\p{Cc}/gu, visible);
  const isCut = bytes.length >= SAMPLED_BYTES_MAX;
  return { keyspace: bytes.readUInt32BE(1), key: isCut ? `${key.replace(/\uFFFD+$/, '')}…` : key };
}
