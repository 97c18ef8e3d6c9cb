import { DatabaseSync } from 'node:sqlite';
import { decodeUtf8, utf8 } from '@holdfast/io';
import { FULL_SCALE_ONLY, scaled } from '@holdfast/io/test-scale';
import { findJsonProblem, parseExactJson } from '@holdfast/json';
import { PatchFlag, VALUE_BYTES_MAX } from '@holdfast/wire';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { createCalculator } from '../value/arithmetic.ts';
import { CostError } from '../value/cost-error.ts';
import { type Numeric, numericText, parseNumeric } from '../value/decimal.ts';
import { JSON_PATCH_OPERATIONS_MAX, JSON_PATCH_TOKENS_MAX } from './json-patch-parser.ts';
import { MERGE_PATCH_MEMBERS_MAX } from './merge-patch.ts';
import { applyPatch, createDocumentBudget } from './patch.ts';
import { PatchError } from './patch-error.ts';

// The results in this file are part of the format of commands, byte for byte. A release must not change them.

function run(
  document: string,
  patch: string,
  flags: number,
  budget = createDocumentBudget('patching'),
): string {
  const work = applyPatch(utf8(document), utf8(patch), flags, VALUE_BYTES_MAX, budget, () => 'operands');
  try {
    for (;;) {
      const { value } = work.next();
      if (value !== undefined) return decodeUtf8(value) ?? 'not UTF-8';
    }
  } catch (error) {
    if (error instanceof PatchError) return `${error.failure}: ${error.message}`;
    if (error instanceof CostError) return 'too costly';
    throw error;
  }
}

const merge = (document: string, patch: string): string => run(document, patch, 0);
/** @param operations each is `op path [value]`, or `move|copy from path` */
function patch(document: string, ...operations: readonly string[]): string {
  const texts = operations.map((operation) => {
    const [op, path, ...rest] = operation.split(' ');
    if (op === 'move' || op === 'copy') return `{"op":"${op}","from":"${path}","path":"${rest[0]}"}`;
    return `{"op":"${op}","path":"${path}"${rest.length === 0 ? '' : `,"value":${rest.join(' ')}`}}`;
  });
  return run(document, `[${texts.join(',')}]`, PatchFlag.jsonPatch);
}
const nested = (depth: number): string => '['.repeat(depth) + ']'.repeat(depth);

describe('a merge patch', () => {
  it.each([
    [
      '{"n":9007199254740993,"p":1.10,"10":-0,"a":1}',
      '{"a":1E2}',
      '{"n":9007199254740993,"p":1.10,"10":-0,"a":1E2}',
    ],
    ['{"a":1,"b":2}', '{"z":0,"a":9,"y":0}', '{"a":9,"b":2,"z":0,"y":0}'],
    ['{"a":1,"b":2,"a":3}', '{"a":9}', '{"a":1,"b":2,"a":9}'],
    ['{"a":1,"b":2,"a":3}', '{"a":null}', '{"b":2}'],
    ['{"\\u0061":{"x":1}}', '{"a":{"y":[null],"z":null}}', '{"\\u0061":{"x":1,"y":[null]}}'],
    ['{}', '{"constructor":1,"__proto__":{"prototype":2}}', '{"constructor":1,"__proto__":{"prototype":2}}'],
    [' { "a" : 1 , "b" : [ 2 ] , "c" : 3 } ', ' { "c" : 4 } ', '{"a" : 1 , "b" : [ 2 ],"c" : 4}'],
    ['[1]', '{"a":{"b":null},"c":null}', '{"a":{}}'],
    ['{"a":1}', 'null', 'null'],
    ['{}', '{"a":1,"\\u0061":2}', 'malformed: the name at byte 7 of the patch is repeated'],
    ['{', '{}', 'inapplicable: the value is not JSON'],
    ['{}', '{} 1', 'malformed: the patch is not JSON'],
  ])('%s with %s', (document, given, result) => expect(merge(document, given)).toBe(result));

  const { json } = fc.letrec<{ json: unknown }>((tie) => ({
    json: fc.oneof(
      { maxDepth: 4, depthSize: 'large' },
      fc.constantFrom(null, 1, 'x', [null, {}]),
      fc.dictionary(fc.constantFrom('a', 'b', 'c', ''), tie('json')),
    ),
  }));
  it('gives the text that SQLite gives', async () => {
    using database = new DatabaseSync(':memory:');
    const oracle = database.prepare('SELECT json_patch(?, ?) AS result');
    await fc.assert(
      fc.property(json, json, (...values) => {
        const [document, given] = values.map((value) => JSON.stringify(value));
        expect(merge(document, given)).toBe(oracle.get(document, given)?.['result']);
      }),
      { numRuns: scaled(200) },
    );
  });

  it('has a limited number of members', () => {
    const members = (count: number): string =>
      `{${Array.from({ length: count }, (_, i) => `"${i}":1`).join(',')}}`;
    expect(merge('{}', members(MERGE_PATCH_MEMBERS_MAX))).toBe(members(MERGE_PATCH_MEMBERS_MAX));
    expect(merge('{}', members(MERGE_PATCH_MEMBERS_MAX + 1))).toMatch(/^malformed/);
  });
});

describe('a JSON Patch', () => {
  it.each([
    [' { "n": 9007199254740993, "a": 1 } ', ['replace /a 1.10'], ' { "n": 9007199254740993, "a": 1.10 } '],
    ['{"a":1,"b":2}', ['add /a 3', 'add /c 4', 'move /b /b'], '{"a":3,"b":2,"c":4}'],
    ['{"a":1,"b":2,"a":3}', ['test /a 3', 'add /a 4'], '{"a":1,"b":2,"a":4}'],
    ['{"a":1,"b":2,"a":3}', ['remove /a'], '{"b":2}'],
    ['{"a":{"x":1},"a":{}}', ['remove /a/x'], /^inapplicable: operation 0 \(remove\): token 2 of path names/],
    ['[1,2]', ['add /0 0', 'add /3 3', 'add /- 4', 'remove /1'], '[0,2,3,4]'],
    ['[ 1 , 2 ]', ['remove /0', 'remove /0', 'add /0 5'], '[  5]'],
    [
      '{}',
      ['add /01 1', 'add /- 2', 'add /0 3', 'add /0 4', 'add /~0~1 5', 'add / 6'],
      '{"01":1,"-":2,"0":4,"~/":5,"":6}',
    ],
    ['{}', ['add /é\\ud83d\\" 1', 'test /\\u00e9\\uD83D\\u0022 1'], '{"é\\ud83d\\"":1}'],
    ['[1]', ['add /01 1'], /not a position/],
    ['[1]', ['add /2 1'], /not a position/],
    ['[1]', ['replace /- 1'], /not a position/],
    ['{}', ['add /a/b 1'], /token 1 of path names a member/],
    ['{"a":[{},{}]}', ['move /a/0 /a/0/c'], /^malformed: operation 0: a value cannot be moved into itself/],
    ['[1,{"k":[]},{"k":[2]}]', ['move /0 /1/k/-'], '[{"k":[]},{"k":[2,1]}]'],
    ['[1,{},{"k":[2]}]', ['move /0 /1/k/0'], '[{},{"k":[1,2]}]'],
    ['{"a":{"b":1}}', ['copy /a /c', 'replace /c/b 2', 'move /c '], '{"b":2}'],
    [
      '{"a":1.0,"b":-0,"c":{"x":1,"y":"\\u0041"}}',
      ['test /a 1', 'test /b 0', 'test /c {"y":"A","x":1e0}', 'remove /c'],
      '{"a":1.0,"b":-0}',
    ],
    ['[9007199254740993]', ['test /0 9007199254740992'], /^test-failed: operation 0/],
    ['{}', ['add /b 1', 'test /a null'], /^test-failed: operation 1/],
    ['{"a":0.1}', ['increment /a 0.2', 'increment /b/c -2'], '{"a":0.3,"b":{"c":-2}}'],
    [
      '[9007199254740992,999999999999999999999,1.50,1e21]',
      [0, 1, 2, 3].map((i) => `increment /${i} 1`),
      '[9007199254740993,1000000000000000000000,2.5,1e+21]',
    ],
    [
      '[0.12345678901234567890123,1e21]',
      ['increment /0 1', 'increment /1 1e21'],
      '[1.12345678901234567890123,2e+21]',
    ],
    ['{"total":100}', [`increment /total ${0.1 + 0.2}`], '{"total":100.3}'],
    ['[1e308]', ['increment /0 1e308'], /beyond the range of doubles/],
    ['{"a":null}', ['increment /a 1'], /is null, not a number/],
    ['{"a":"5"}', ['increment /a 1'], /is a string, not a number/],
    ['{"a":null}', ['increment /a/b 1'], /is below null/],
    ['[]', ['increment /0 1'], /not a position/],
    ['{}', ['increment /a "1"'], /^malformed/],
    ['[1e5000]', ['increment /0 1'], /at most 1000 digits/],
    ['[1e99999999999999]', ['increment /0 1e99999999999999'], /beyond the range of doubles/],
    [`[${'9'.repeat(1000)}]`, ['increment /0 1'], /at most 1000 digits/],
    [
      '{"t":[1,"a"]}',
      ['add_to_set /t 1.0', 'add_to_set /t "b"', 'add_to_set /u/v [1]'],
      '{"t":[1,"a","b"],"u":{"v":[[1]]}}',
    ],
    [
      '{"t":[1,"a",1.0,1]}',
      ['remove_from_set /t 1', 'remove_from_set /t 2', 'remove_from_set /u 1'],
      '{"t":["a"]}',
    ],
    ['{"t":"a"}', ['add_to_set /t 1'], /not an array/],
    ['{}', ['remove '], /^malformed/],
    ['{}', ['add a 1'], /begin with a slash/],
    ['{}', ['add /~2 1'], /~0 or ~1/],
    ['{}', ['add /a'], /value is missing/],
    ['{}', ['toString /a 1'], /op must be one of/],
    ['{}', ['add /a 1,"path":"/b"'], /repeated/],
  ])('%s with %j', (document, operations, result) => {
    if (typeof result === 'string') expect(patch(document, ...operations)).toBe(result);
    else expect(patch(document, ...operations)).toMatch(result);
  });

  it('checks the size and the depth after each operation', () => {
    const doubled = Array.from({ length: 20 }, () => 'copy  /-');
    expect(patch('[1]', ...doubled, 'replace  1')).toMatch(/^too-large: operation 18 /);
    expect(patch(nested(255), 'copy  /-')).toHaveLength(4 * 255 + 1);
    expect(patch(nested(256), 'copy  /-', 'remove /1')).toMatch(/^inapplicable: operation 0 .* deeper/);
    expect(patch('{}', `add_to_set ${'/a'.repeat(256)} 1`)).toMatch(/deeper/);
  });

  it('has limits for its operations, its tokens and its work', FULL_SCALE_ONLY, () => {
    const repeated = (count: number, operation: string): string[] =>
      Array.from({ length: count }, () => operation);
    expect(patch('[0]', ...repeated(JSON_PATCH_OPERATIONS_MAX, 'increment /0 1'))).toBe('[1000]');
    expect(patch('[0]', ...repeated(JSON_PATCH_OPERATIONS_MAX + 1, 'increment /0 1'))).toMatch(/^malformed/);
    expect(patch('{}', ...repeated(JSON_PATCH_TOKENS_MAX / 100 + 1, `remove ${'/a'.repeat(100)}`))).toMatch(
      /tokens/,
    );
    const large = `[0,"${'x'.repeat(1_000_000)}"]`;
    expect(patch(large, ...repeated(40, 'increment /0 1'))).toMatch(/^\[40,/);
    expect(patch(large, ...repeated(60, 'increment /0 1'))).toBe('too costly');
  });

  it('is charged the same steps in every release', () => {
    const budget = createDocumentBudget('patching');
    const operations =
      '[{"op":"increment","path":"/a","value":0.5},{"op":"add_to_set","path":"/t","value":{"x":1}},{"op":"move","from":"/a","path":"/t/0"}]';
    run('{"a":1,"t":[{"x":2}]}', operations, PatchFlag.jsonPatch, budget);
    run('{"a":{"b":1}}', '{"a":{"c":2}}', 0, budget);
    expect(budget.steps).toMatchInlineSnapshot(`3065`);
  });

  it('compares the elements of a set by value, for the same steps however they are written', () => {
    const groups = [
      ['0', '-0', '0.0', '0e1'],
      ['10', '10.0', '1e1', '1E1'],
      ['-10', '-1e1'],
      ['1'],
      ['11'],
      ['"a"', '"\\u0061"'],
      ['"b"'],
      ['""'],
      ['[1]', '[1.0]'],
      ['true'],
    ];
    const budget = createDocumentBudget('patching');
    for (const group of groups) {
      for (const value of group) {
        const operations = `[{"op":"remove_from_set","path":"","value":${value}}]`;
        const others = groups.filter((other) => other !== group);
        expect(run(`[${groups.join()}]`, operations, PatchFlag.jsonPatch, budget)).toBe(`[${others.join()}]`);
      }
    }
    expect(budget.steps).toMatchInlineSnapshot(`28141`);
  });

  it('gives valid JSON or an expected error for any operations', async () => {
    const path = fc
      .array(fc.constantFrom('/a', '/b', '/0', '/1', '/-'), { maxLength: 3 })
      .map((tokens) => tokens.join(''));
    const operation = fc.oneof(
      fc.tuple(fc.constantFrom('move', 'copy'), path, path),
      fc.tuple(
        fc.constantFrom('add', 'remove', 'replace', 'increment', 'add_to_set', 'remove_from_set'),
        path,
        fc.constantFrom('1', '[ ]', '{ }', '[1 ,1]'),
      ),
    );
    await fc.assert(
      fc.property(fc.array(operation, { minLength: 8 }), (operations) => {
        let document = ' { "a" : [ 1 , { "b" : 1 } , 1 ] , "b" : 2 , "b" : { } } ';
        for (const one of operations) {
          const result = patch(document, one.join(' '));
          if (!/^(?:malformed|inapplicable)/.test(result)) document = result;
          expect(findJsonProblem(utf8(document))).toBeUndefined();
        }
      }),
      { numRuns: scaled(200) },
    );
  });
});

describe('an increment', () => {
  it('has the result of + in SQL, which a client reads without a loss', async () => {
    const plus = createCalculator('+');
    const double = fc.double({ min: -1e12, max: 1e12, noNaN: true });
    await fc.assert(
      fc.property(fc.array(double, { maxLength: 24 }), (deltas) => {
        let document = '[0]';
        for (const delta of deltas.map(String)) {
          const [a, b] = [document.slice(1, -1), delta].map(parseNumeric);
          const expected = plus(a, b, createDocumentBudget('adding')) as Numeric;
          document = patch(document, `increment /0 ${delta}`);
          expect(document).toBe(`[${numericText(expected)}]`);
          expect(() => parseExactJson(document)).not.toThrow();
        }
      }),
      { numRuns: scaled(50) },
    );
  });
});
