import { utf8 } from '@holdfast/io';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { JsonReader } from './json-reader.ts';

/** Reads a document with the reader's own walk, down to strings, numbers and words. */
function read(reader: JsonReader, shape: unknown): unknown {
  if (Array.isArray(shape)) {
    const elements: unknown[] = [];
    reader.array(() => elements.push(read(reader, shape[elements.length])));
    return elements;
  }
  if (typeof shape === 'object' && shape !== null) {
    const members: [string, unknown][] = [];
    reader.object((name) => members.push([name, read(reader, (shape as Record<string, unknown>)[name])]));
    return Object.fromEntries(members);
  }
  return reader.value();
}

describe('JsonReader', () => {
  it('reads what JSON.parse reads, however it is indented', async () => {
    await fc.assert(
      fc.property(fc.jsonValue(), fc.constantFrom(0, 1, '\t'), (value, indent) => {
        const text = JSON.stringify(value, undefined, indent);
        const expected: unknown = JSON.parse(text);
        const reader = new JsonReader(utf8(` ${text}\n`));
        expect(read(reader, expected)).toEqual(expected);
        reader.end();
      }),
    );
  });

  it('gives values as they are written', () => {
    const values = [
      '1',
      '-1.50e9',
      '12345678901234567890',
      'true',
      '""',
      '"a\\"]b"',
      '"é€😀"',
      '[ 1,{"a":"]"} ]',
      '{"}":"\\\\"}',
    ];
    const sources: string[] = [];
    const reader = new JsonReader(utf8(`[${values.join(' , ')}]`));
    reader.array(() => sources.push(reader.source()));
    expect(sources).toEqual(values);
  });

  it('skips what the caller leaves', () => {
    const reader = new JsonReader(utf8('{"new":{"a":[1,"}"]},"known":7,"newer":null}'));
    let known: unknown;
    reader.object((name) => {
      if (name === 'known') known = reader.value();
    });
    reader.end();
    expect(known).toBe(7);
  });

  it.each(['', '[', '{"a"}', '{"a":}', '{"a":1', '{"a":1,}', '{a:1}', '[]', '{"a":1}x', '{"a" 1}'])(
    'refuses what is no object: %s',
    (text) => {
      const reader = new JsonReader(utf8(text));
      expect(() => {
        reader.object(() => reader.value());
        reader.end();
      }).toThrow(SyntaxError);
    },
  );
});
