import { utf8 } from '@holdfast/io';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { dataKey } from '../../base/tree-keys.ts';
import { CommandBuilder } from './command-builder.ts';
import { CommandReader } from './command-reader.ts';
import {
  COMMAND_BYTES_TARGET,
  COMMAND_OPS_MAX,
  ConditionKind,
  LARGE_COMMAND_OPS_MAX,
  MutationKind,
} from './command.ts';
import { readStoredValue } from '../../base/stored-value.ts';

const mutation = fc.record({
  put: fc.boolean(),
  keyspace: fc.integer({ min: 0, max: 2 ** 32 - 1 }),
  key: fc.uint8Array({ minLength: 1, maxLength: 64 }),
  contentType: fc.string({ unit: 'binary-ascii', maxLength: 40 }),
  value: fc.uint8Array({ maxLength: 300 }),
  expiresAtMs: fc.oneof(fc.constant(0), fc.integer({ min: 1, max: 2 ** 45 })),
  condition: fc.constantFrom(...Object.values(ConditionKind)),
  conditionRevision: fc.integer({ min: 0, max: Number.MAX_SAFE_INTEGER }),
});

describe('command', () => {
  it('reads back every op that was added', async () => {
    await fc.assert(
      fc.property(
        fc.array(mutation, { minLength: 1, maxLength: 40 }),
        fc.integer({ min: 0, max: 2 ** 50 }),
        (mutations, base) => {
          const builder = new CommandBuilder();
          for (const m of mutations) {
            if (m.put) {
              builder.put(
                m.keyspace,
                m.key,
                utf8(m.contentType),
                m.value,
                m.expiresAtMs,
                m.condition,
                m.conditionRevision,
              );
            } else {
              builder.delete(m.keyspace, m.key, m.condition, m.conditionRevision);
            }
          }
          const reader = new CommandReader(builder.finish(base));
          expect(builder.ops).toBe(0);
          expect(reader.lastRevision).toBe(base + mutations.length - 1);
          for (const [i, m] of mutations.entries()) {
            expect(reader.next()).toBe(true);
            expect(reader.revision).toBe(base + i);
            expect(reader.kind).toBe(m.put ? MutationKind.put : MutationKind.delete);
            expect(reader.conditionKind).toBe(m.condition);
            expect(reader.conditionRevision).toBe(m.conditionRevision);
            expect(reader.key).toEqual(dataKey(m.keyspace, m.key));
            if (!m.put) {
              expect(reader.value.length).toBe(0);
              continue;
            }
            const stored = readStoredValue(reader.value);
            expect(stored.value).toEqual(m.value);
            expect(stored.contentType).toEqual(utf8(m.contentType));
            expect(stored.expiresAtMs).toBe(m.expiresAtMs);
          }
          expect(reader.next()).toBe(false);
        },
      ),
    );
  });

  it('has the end of a range to delete, and whether the deletion continues behind it', () => {
    const [end, limit] = [dataKey(1, utf8('m')), 10];
    for (const goesOn of [false, true]) {
      const builder = new CommandBuilder();
      builder.deleteRange(1, utf8('a'), end, limit, goesOn);
      const reader = new CommandReader(builder.finish(5));
      reader.next();
      expect(reader).toMatchObject({ deleteLimit: limit, deleteEnd: end, deleteGoesOn: goesOn });
      expect([...reader.value]).toEqual([limit, 0, 0, goesOn ? 0x80 : 0, ...end]);
    }
  });

  it('is full at its target size, and ends at its most ops', () => {
    const builder = new CommandBuilder();
    const value = new Uint8Array(COMMAND_BYTES_TARGET);
    builder.put(1, utf8('k'), utf8(''), value, 0, ConditionKind.none, 0);
    expect(builder.takes(1)).toBe(false);
    for (let op = 1; op < LARGE_COMMAND_OPS_MAX; op++) builder.delete(1, utf8('k'), ConditionKind.none, 0);
    expect(() => builder.delete(1, utf8('k'), ConditionKind.none, 0)).toThrow(/no further/);
    expect(new CommandReader(builder.finish(1)).lastRevision).toBe(COMMAND_OPS_MAX);
  });
});
