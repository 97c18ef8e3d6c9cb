import { EMPTY_BYTES, utf8 } from '@holdfast/io';
import { expect, it } from 'vitest';
import { encodeStoredValue } from '../../base/stored-value.ts';
import { readAtLevel } from './level-reads.ts';
import { VERSION_RULES } from './merged-state.ts';
import type { ComparedRead } from './read-rounds.ts';

const SEEN = 7;

it.each([
  [true, []],
  [false, [{ own: undefined, minRevision: SEEN }]],
])(
  'a replica answers with a revision that its client has seen if it is complete: %s',
  (isComplete, expected) => {
    const asked: ComparedRead[] = [];
    const reads = { add: (_: unknown, read: ComparedRead) => void asked.push(read) };
    const call = { reader: { key: () => utf8('k') } };
    const keyspace = { versions: { isComplete, rule: VERSION_RULES.latest, horizon: 0 } };
    const own = { revision: SEEN, stored: encodeStoredValue(EMPTY_BYTES, utf8('value'), 0) };
    const wanted = { needed: 1, minRevision: SEEN };
    readAtLevel(reads, call as never, 0, keyspace as never, own, wanted, () => undefined);
    expect(asked).toMatchObject(expected);
  },
);
