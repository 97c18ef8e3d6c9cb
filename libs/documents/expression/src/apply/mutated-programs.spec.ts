/** Callers can send any bytes as a program, and an unexpected exception would stop every replica of the range at the same entry. */
import { EMPTY_BYTES, utf8 } from '@holdfast/io';
import { scaled } from '@holdfast/io/test-scale';
import { JSON_DEPTH_MAX } from '@holdfast/json';
import { encodeStatementStep } from '@holdfast/wire';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import type { Row } from '../evaluate/row-view.ts';
import { PatchError } from '../patch/patch-error.ts';
import { createDocumentBudget } from '../patch/patch.ts';
import { COLUMNS, KEY_BYTES, LEASE_ID } from '../program/expression.ts';
import { REPLICATED_INSTRUCTIONS } from '../program/instructions.ts';
import { MismatchError } from '../evaluate/mismatch-error.ts';
import { TYPED_VERSION } from '../program/meaning.ts';
import { unlessInvalid } from '../program/program.ts';
import { ARITHMETIC_OPERATORS } from '../value/arithmetic.ts';
import { CostError } from '../value/cost-error.ts';
import { CAST_TARGETS, FUNCTIONS } from '../value/functions.ts';
import { Pacer } from '../value/pacer.ts';
import { TRUNCATION_UNITS } from '../value/time-functions.ts';
import { CONDITION_PROGRAM, matchesCondition } from './condition.ts';
import { ANSWER_PROGRAM, givesSameAnswer } from './row-answer.ts';
import { FILTER_PROGRAM, RowFilter } from './row-filter.ts';
import { CHANGE_PROGRAM, StatementPatcher, toGuard } from './statement-patch.ts';

const NUMBERS = ['1.50', '-0', ' 1e400 ', '1e-400', '1e99999999999999', '9007199254740993'];
const CONSTANTS = [
  ...NUMBERS,
  'null',
  ' [ 1, [], "a", null, 1e99999999999999 ] ',
  '{"a":{"a":1},"a":[{}]}',
  String.raw`"\ud800"`,
  '"9999-12-31T23:59:60-23:59"',
  `${'['.repeat(JSON_DEPTH_MAX - 1)}${']'.repeat(JSON_DEPTH_MAX - 1)}`,
];
const SCALARS = [
  null,
  true,
  false,
  0,
  1,
  -1,
  100,
  Number.MAX_SAFE_INTEGER,
  '',
  'a',
  '%_\\',
  '\ud800',
  '😀',
  '2026-03-01',
];
const KEY = utf8('k');
const ROWS = [...CONSTANTS.map((text) => `{"a":${text}}`), '[1]', '"a"', '{"a":', ''].map((text): Row => {
  const bytes = utf8(text);
  return {
    key: KEY,
    revision: 1,
    contentType: 'application/json',
    expiresAtMs: 0,
    bytes,
    start: 0,
    end: bytes.length,
    epoch: 0,
  };
});
const row = fc.constantFrom(...ROWS, {
  ...ROWS[0],
  key: Uint8Array.of(0xff),
  contentType: '',
  expiresAtMs: 2 ** 45,
  lease: 1,
});

type Json = fc.Arbitrary<unknown>;
const pick = (...values: readonly unknown[]): Json => fc.constantFrom(...values);
const list = (item: Json, maxLength = 3, minLength = 0): Json => fc.array(item, { minLength, maxLength });
const tagged = (tag: string, ...operands: readonly Json[]): Json => fc.tuple(pick(tag), ...operands);

const path = fc.oneof(pick(['a']), list(pick('a', 0, '', '\ud800', '__proto__', 2 ** 40)));
const variable = pick(0, 1, 2, 2 ** 14);
const literal = fc.oneof(
  pick(...SCALARS),
  tagged('constant', fc.nat(CONSTANTS.length - 1)),
  tagged('verbatim', fc.nat(NUMBERS.length - 1)),
);
const leaf = fc.oneof(
  literal,
  tagged('path', path),
  fc.oneof(
    literal,
    tagged('now'),
    tagged('column', pick(...COLUMNS, KEY_BYTES, LEASE_ID)),
    tagged('variable', variable, pick('e')),
  ),
);

/** Well-formed instructions, without the rules about types and scopes that the binder follows. */
function instructionOf(untyped: Json): Json {
  const operand = fc.oneof(untyped, untyped, fc.tuple(pick('time', 'times'), untyped));
  const call = fc.oneof(
    tagged('call', pick('CAST'), fc.tuple(operand, pick(...CAST_TARGETS))),
    tagged('call', pick('DATE_TRUNC'), fc.tuple(pick(...TRUNCATION_UNITS), operand)),
    ...Object.entries(FUNCTIONS).map(
      ([
        name,
        {
          operands: [least, most],
        },
      ]) => tagged('call', pick(name), list(operand, Math.min(most, 4), least)),
    ),
  );
  return fc.oneof(
    { arbitrary: call, weight: 8 },
    { arbitrary: leaf, weight: 3 },
    tagged('member', operand, list(pick('a', '\ud800', 0, -1, null, -(2 ** 40)), 3, 1)),
    tagged('quantifier', fc.boolean(), variable, pick('e'), operand, operand),
    fc.tuple(pick('case', 'and', 'or'), list(operand)),
    fc.tuple(pick('negate', 'not'), operand),
    tagged('arithmetic', pick(...ARITHMETIC_OPERATORS), operand, operand),
    tagged('comparison', pick('=', '<>', '<', '>='), operand, operand),
    tagged('isNull', operand, fc.boolean()),
    tagged('in', operand, fc.oneof(list(operand), list(literal, 8, 8))),
    tagged('element', operand, operand),
    tagged('like', operand, operand, pick('\\', '', '%', 'ab', '\ud800')),
  );
}

const expression = fc.oneof(instructionOf(leaf), instructionOf(instructionOf(leaf)));
const where = fc.oneof(pick([]), list(expression, 1));
const assignments = list(fc.tuple(path, expression), 2);
const order = list(fc.tuple(expression, fc.boolean(), fc.boolean()), 1);
const change = fc.oneof(
  tagged('delete', where, order),
  tagged('update', where, assignments, list(path, 1), order),
  tagged('upsert', where, assignments, list(path, 1), fc.tuple(tagged('k', assignments))),
);

/** Replaces the value at one position of a walk through the JSON. A position beyond its end changes nothing. */
function mutated(body: Json): fc.Arbitrary<string> {
  const replacement = fc.oneof(leaf, pick([], {}, 0.5, 'slot', 'constructor', ...REPLICATED_INSTRUCTIONS));
  return fc.tuple(body, fc.noBias(fc.nat(100)), replacement).map(([json, position, other]) => {
    let visited = 0;
    return JSON.stringify([6, CONSTANTS, json], (_, value: unknown) =>
      visited++ === position ? structuredClone(other) : value,
    );
  });
}

const pacing = new Pacer(() => Promise.resolve());

it.each([
  {
    name: 'condition',
    format: CONDITION_PROGRAM,
    body: expression,
    errors: [CostError, MismatchError],
    evaluate: (program: Uint8Array, one: Row) =>
      matchesCondition(program, one, 1, createDocumentBudget('it'), TYPED_VERSION),
  },
  {
    name: 'filter',
    format: FILTER_PROGRAM,
    body: expression,
    errors: [],
    evaluate: (program: Uint8Array, one: Row) => new RowFilter(program, TYPED_VERSION).accepts(one),
  },
  {
    name: 'answer',
    format: ANSWER_PROGRAM,
    body: fc.tuple(where, list(expression, 2)),
    errors: [],
    evaluate: (program: Uint8Array, one: Row) =>
      givesSameAnswer(
        { keyspace: 1, digest: EMPTY_BYTES, program },
        one,
        createDocumentBudget('it'),
        TYPED_VERSION,
      ),
  },
  {
    name: 'change',
    format: CHANGE_PROGRAM,
    body: fc.oneof({ arbitrary: fc.tuple(change), weight: 3 }, fc.tuple(change, change)),
    errors: [CostError, PatchError],
    evaluate: (statement: Uint8Array, one: Row, guard: Uint8Array) =>
      new StatementPatcher(createDocumentBudget('it'), pacing).apply(
        encodeStatementStep({ guard, statement }),
        one.key,
        one,
        4096,
      ),
  },
])(
  'a mutated $name is refused, or throws only its documented errors',
  async ({ format, body, errors, evaluate }) => {
    const numRuns = scaled(2000);
    const guards = [EMPTY_BYTES, EMPTY_BYTES, toGuard(KEY)];
    let verified = 0;
    const property = fc.property(mutated(body), fc.tuple(row, row, row), async (text, rows) => {
      const program = utf8(text);
      if (unlessInvalid(() => format.decode(program)) === undefined) return;
      verified++;
      for (const [i, one] of rows.entries()) {
        try {
          await evaluate(program, one, guards[i]);
        } catch (error) {
          if (!errors.some((kind) => error instanceof kind)) throw error;
        }
      }
    });
    await fc.assert(property, { numRuns });
    expect(verified).toBeGreaterThan(numRuns / 4);
    expect(verified).toBeLessThan(numRuns);
  },
);
