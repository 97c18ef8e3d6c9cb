/** The file of the golden log, and the range that gives its results. Nothing here may depend on SQL. */
import { hash } from 'node:crypto';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { decodeUtf8, EMPTY_BYTES, keyText, toHex } from '@holdfast/io';
import { Tree } from '@holdfast/lsm';
import { SimDisk } from '@holdfast/sim';
import { PROTOCOL_VERSION_MAX } from '@holdfast/wire';
import { findValueStart } from '../../../src/base/stored-value.ts';
import { dataKey, decodeUserKey, localKeys } from '../../../src/base/tree-keys.ts';
import { UNPACED } from '../../../src/range/state/indexes/paced-work.ts';
import type { MutationOutcome } from '../../../src/range/state/writes/outcome.ts';
import { AppliedRange } from '../../../testing/applied-range.ts';

const TESTDATA = join(import.meta.dirname, '../../../testdata');
/** Gets the new cases. Those of released versions stay in their own files. */
export const GOLDEN_FILE = join(TESTDATA, `golden-log-v${PROTOCOL_VERSION_MAX}.json`);
export const KEYSPACE = 2;

interface GoldenEntry {
  /** What the command was made from. It is only for readers. */
  readonly source: string;
  /** Base64. */
  readonly command: string;
  readonly outcomes: string;
  /** Absent in a range with indexes, whose steps only decide when a replica pauses. */
  readonly steps?: number;
}

/** A log that begins with an empty range. */
export interface GoldenCase {
  readonly name: string;
  readonly entries: readonly GoldenEntry[];
  /** The rows and the index entries at its end. */
  readonly state: readonly string[];
}

export function readGoldenLog(files = join(TESTDATA, 'golden-log-v*.json')): GoldenCase[] {
  return globSync(files).flatMap((file) => JSON.parse(readFileSync(file, 'utf8')) as GoldenCase[]);
}

/** @param commands each is asked for its bytes after the one before it has been applied */
export async function applyLog(
  name: string,
  commands: readonly (readonly [source: string, encode: (range: AppliedRange) => Uint8Array])[],
): Promise<GoldenCase> {
  const tree = await Tree.open({ disk: new SimDisk({ seed: 1 }), directory: '/tree' });
  let steps = 0;
  const range = new AppliedRange(tree, {}, { ...UNPACED, charge: (more) => void (steps += more) });
  const entries: GoldenEntry[] = [];
  for (const [source, encode] of commands) {
    const bytes = encode(range);
    const command = Buffer.from(bytes).toString('base64');
    steps = 0;
    const outcomes = Array.from((await range.applyBytes(bytes)).values(), formatOutcome).join('; ');
    entries.push({ source, command, outcomes, ...(range.descriptor.indexes.length === 0 && { steps }) });
  }
  const state: string[] = [];
  for await (const { key, revision, value } of tree.scan({
    start: dataKey(KEYSPACE, EMPTY_BYTES),
    end: AppliedRange.end,
  })) {
    const start = findValueStart(value, 0);
    state.push(
      `${keyText(decodeUserKey(key))} @${revision} ${formatBytes(value.subarray(0, start))} ${formatBytes(value.subarray(start))}`,
    );
  }
  for await (const { key, revision, value } of tree.scan(localKeys(AppliedRange.id)))
    state.push(`${key.length > 100 ? digest(key) : toHex(key)} @${revision} ${toHex(value)}`);
  await tree.close();
  return { name, entries, state };
}

function formatOutcome(outcome: MutationOutcome | 'applied'): string {
  if (outcome === 'applied') return outcome;
  const { verdict, succeeded, existed, revision, counter, payload } = outcome;
  return [
    verdict,
    succeeded && 'succeeded',
    existed && 'existed',
    revision && `@${revision}`,
    counter,
    formatBytes(payload),
  ]
    .filter(Boolean)
    .join(' ');
}

/** Short text stays readable. */
function formatBytes(bytes: Uint8Array): string {
  return (
    (bytes.length < 500 && bytes.every((byte) => byte >= 0x20) ? decodeUtf8(bytes) : undefined) ??
    digest(bytes)
  );
}

function digest(bytes: Uint8Array): string {
  return `#${hash('sha256', bytes).slice(0, 8)}`;
}
