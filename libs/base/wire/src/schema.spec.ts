import { createHash } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import { describe, expect, it } from 'vitest';
import { GENERATED, generate, SCHEMAS } from '../scripts/gen.ts';
import { FrameFlag, FrameType } from './frame.ts';
import { AnswerFlag, Condition, Consistency, OpFlag, OpKind, StepKind } from './data-ops.ts';
import * as layout from './generated/layout.ts';
import { PROTOCOL_VERSION_MAX } from './version.ts';
import { MAINTENANCE_KINDS } from './maintenance-request.ts';
import { INDEX_STATE_NAMES } from './maintenance-response.ts';

/**
 * A hash of each protocol version. When a schema change alters it: for an unreleased version correct the line; for a
 * released one add a version and a line (docs/formats/frame.md, "Evolution").
 */
const HASH_OF_VERSION: Readonly<Record<number, string>> = {
  6: '7c067b6defa4e5ef',
  7: 'c2b24faef3b46e48',
};

/** The schemas without comments and spaces, and the numbers that are defined in TypeScript. */
function schemaHash(): string {
  const hash = createHash('sha256');
  for (const name of SCHEMAS) {
    const text = readFileSync(join(import.meta.dirname, '../schema', name), 'utf8');
    hash.update(text.replace(/\/\/.*$/gm, '').replace(/\s+/g, ' '));
  }
  hash.update(
    JSON.stringify([FrameType, FrameFlag, OpKind, StepKind, OpFlag, Condition, Consistency, AnswerFlag]),
  );
  hash.update(JSON.stringify([MAINTENANCE_KINDS, INDEX_STATE_NAMES]));
  return hash.digest('hex').slice(0, 16);
}

describe('the schema', () => {
  it('is the one of the current protocol version', () => {
    expect(schemaHash()).toBe(HASH_OF_VERSION[PROTOCOL_VERSION_MAX]);
  });

  it('is what the generated code was made from', FULL_SCALE_ONLY, async () => {
    const wanted = await generate();
    expect(readdirSync(GENERATED).sort()).toEqual([...wanted.keys()]);
    for (const [name, source] of wanted) expect(readFileSync(join(GENERATED, name), 'utf8')).toBe(source);
  });

  it('has no hidden padding: every byte of a struct is written', () => {
    const structs = new Map<string, object>(Object.entries(layout));
    const widths: Readonly<Record<string, number>> = { ulong: 8, uint: 4, ushort: 2, ubyte: 1 };
    for (const name of SCHEMAS) {
      const text = readFileSync(join(import.meta.dirname, '../schema', name), 'utf8');
      for (const [, struct, body] of text.matchAll(/struct (\w+) \{([^}]*)\}/g)) {
        const fields = [...body.matchAll(/^\s*\w+: (\w+);/gm)];
        const bytes = fields.reduce((sum, [, type]) => sum + widths[type], 0);
        const constant = struct.replace(/(?<=[a-z])(?=[A-Z])/g, '_').toUpperCase();
        expect([struct, structs.get(constant)]).toMatchObject([struct, { bytes }]);
      }
    }
  });
});
