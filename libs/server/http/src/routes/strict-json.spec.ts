import { FULL_SCALE_ONLY, scaled } from '@holdfast/io/test-scale';
import { JSON_DEPTH_MAX, RawJson } from '@holdfast/json';
import { HoldfastError } from '@holdfast/wire';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { parseStrictJson, strictJsonSteps } from './strict-json.ts';

const parse = (text: string, raw?: readonly string[]) => parseStrictJson(Buffer.from(text), new Set(raw));

function refusal(bytes: string | Uint8Array): string {
  try {
    parseStrictJson(typeof bytes === 'string' ? Buffer.from(bytes) : bytes);
  } catch (error) {
    if (error instanceof HoldfastError) return `${error.code} ${error.detail}`;
    throw error;
  }
  return 'none';
}

describe('parseStrictJson', () => {
  it('reads what JSON.parse reads', async () => {
    await fc.assert(
      fc.property(fc.jsonValue({ maxDepth: 5 }), fc.constantFrom(undefined, 2, '\t'), (value, space) => {
        const text = JSON.stringify(value, undefined, space);
        // Integers beyond 2^53 are rejected.
        fc.pre(!/\d{16}/.test(text));
        expect(JSON.stringify(parse(text))).toBe(
          text === undefined ? text : JSON.stringify(JSON.parse(text)),
        );
      }),
    );
  });

  it('refuses what JSON.parse refuses', async () => {
    await fc.assert(
      fc.property(
        fc.array(fc.constantFrom(...Array.from('{}[]",:\\ 01e.-+tnu\u0001')), { maxLength: 8 }),
        (chars) => {
          const text = chars.join('');
          let valid = true;
          try {
            JSON.parse(text);
          } catch {
            valid = false;
          }
          if (!valid) expect(refusal(text)).toMatch(/^HF_BAD_REQUEST/);
        },
      ),
      { numRuns: scaled(2000) },
    );
  });

  it.each([
    ['a member twice', '{"a":1,"a":2}', 'at character 7'],
    ['a member twice, once escaped', '{"a":1,"\\u0061":2}', 'duplicate member'],
    ['a lone surrogate', '{"a":"\\ud800"}', 'lone surrogate'],
    ['a lone surrogate in a name', '{"\\udc00":1}', 'lone surrogate'],
    ['an integer beyond 2^53', '{"a":9007199254740993}', 'exactly'],
    ['an infinite number', '{"a":1e999}', 'exactly'],
    ['more behind the end', '{} {}', 'behind the end'],
    ['nothing', '', 'a value was expected'],
    ['a byte order mark', '\ufeff{}', 'a value was expected'],
  ])('refuses %s', (_, text, detail) => {
    expect(refusal(text)).toContain(detail);
  });

  it('refuses a fraction that would be rounded to an integer', () => {
    for (const text of ['0.99999999999999999999', '1e-400']) expect(() => parse(text)).toThrow('exactly');
    expect(parse('[1.0,15e1,1.5e1,0.25]')).toEqual([1, 150, 15, 0.25]);
  });

  it('refuses bytes that are not UTF-8', () => {
    expect(refusal(Buffer.from([0x22, 0xff, 0x22]))).toContain('UTF-8');
  });

  it('refuses a million levels without descending into them', () => {
    expect(refusal('['.repeat(1_000_000))).toContain('nested deeper');
    expect(refusal('{"a":'.repeat(1_000_000))).toContain('nested deeper');
    const deepest = '['.repeat(JSON_DEPTH_MAX) + ']'.repeat(JSON_DEPTH_MAX);
    expect(refusal(deepest)).toBe('none');
    expect(refusal(`[${deepest}]`)).toContain('nested deeper');
  });

  it('reads strings of megabytes', FULL_SCALE_ONLY, () => {
    const text = JSON.stringify({ a: 'x\n'.repeat(3_000_000) });
    expect(JSON.stringify(parse(text))).toBe(text);
  });

  it('reads a large document in steps, to the same end', () => {
    const text = JSON.stringify({
      a: 1,
      items: Array.from({ length: 5000 }, (_, i) => ({ i, s: 'x'.repeat(200) })),
    });
    const steps = strictJsonSteps(Buffer.from(text));
    let count = 0;
    let step = steps.next();
    for (; step.done !== true; step = steps.next()) count++;
    expect(count).toBeGreaterThan(5);
    expect(JSON.stringify(step.value)).toBe(text);
  });

  it('checks one large raw member in steps', FULL_SCALE_ONLY, () => {
    const value = JSON.stringify([
      { a: Array.from({ length: 200_000 }, (_, i) => (i % 2 === 0 ? [] : { i })) },
    ]);
    const steps = [...strictJsonSteps(Buffer.from(`{"a":[{"value":${value}}]}`), new Set(['value']))];
    expect(steps.length).toBeGreaterThan(value.length / 64_000);
  });

  it('limits the values that it creates, but not those inside raw members', () => {
    const text = `{"value":[${'0,'.repeat(40_000)}0]}`;
    expect(() => parse(text)).toThrow('more than 32768 JSON values');
    expect(parse(text, ['value'])).toEqual({ value: new RawJson(text.slice(9, -1)) });
  });

  it('does not allocate an array for a member whose name is an index', () => {
    const text = `[${'{"1023":0},'.repeat(9999)}{"4294967294":1,"7":2}]`;
    const before = process.memoryUsage().heapUsed;
    const value = parse(text);
    // The arrays would take 80 MB or more.
    expect(process.memoryUsage().heapUsed - before).toBeLessThan(30e6);
    expect(JSON.stringify(value)).toBe(text.replace('"4294967294":1,"7":2', '"7":2,"4294967294":1'));
  });

  it('counts the position of an error in characters', () => {
    expect(refusal('{"é€":1,"é€":2}')).toContain('at character 8');
  });

  it('takes __proto__ for a name, and changes no prototype', () => {
    const value = parse('{"__proto__":{"polluted":true}}') as Record<string, unknown>;
    expect(Object.keys(value)).toEqual(['__proto__']);
    expect(({} as Record<string, unknown>)['polluted']).toBeUndefined();
  });

  it('keeps raw members as they were written', () => {
    const text = '{"value" : {"n": 12345678901234567890, "s":"\\ud800" , "value":1} , "b":2}';
    expect(parse(text, ['value'])).toEqual({
      value: new RawJson('{"n": 12345678901234567890, "s":"\\ud800" , "value":1}'),
      b: 2,
    });
    expect(() => parse('{"value":{]}', ['value'])).toThrow(HoldfastError);
  });
});
