import { decodeUtf8, utf8 } from '@holdfast/io';
import { scaled } from '@holdfast/io/test-scale';
import { isPlainJson } from '@holdfast/json';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { FieldReader } from './field-reader.ts';
import { parsePath } from './json-path.ts';

/** The text of each field; undefined where it is missing. No list when the document is not JSON. */
function fieldsOf(
  document: string,
  ...paths: readonly string[]
): readonly (string | undefined)[] | undefined {
  const reader = new FieldReader(paths.map((path) => parsePath(path)));
  const bytes = utf8(document);
  if (!reader.read(bytes)) return undefined;
  return paths.map((_, i) =>
    reader.start(i) === -1 ? undefined : decodeUtf8(bytes.subarray(reader.start(i), reader.end(i))),
  );
}

it('finds fields at any depth, in one pass', () => {
  const document = ' { "name" : "Ada", "address": {"zip": 3011, "city":"Bern"}, "tags":["a", {"b":1.50}] } ';
  expect(fieldsOf(document, 'address.zip', 'name', 'address', 'tags[1].b', 'tags[2]', 'name.first')).toEqual([
    '3011',
    '"Ada"',
    '{"zip": 3011, "city":"Bern"}',
    '1.50',
    undefined,
    undefined,
  ]);
});

it('uses the last of two members with one name', () => {
  expect(fieldsOf('{"a":{"b":1},"a":{"c":2}}', 'a.b', 'a.c')).toEqual([undefined, '2']);
});

it('finds a name with any escapes', () => {
  expect(fieldsOf(String.raw`{"\u0061\"b":1}`, '"a""b"')).toEqual(['1']);
  expect(fieldsOf(String.raw`{"a\\":1,"a":2}`, String.raw`"a\"`)).toEqual(['1']);
});

it('finds no fields in what is not JSON', () => {
  const broken = [
    '',
    '{"a":1',
    '{"a":1,}',
    '{"a":01}',
    "{'a':1}",
    '{"a":1}x',
    '{"a":"\n"}',
    '{"a" 1}',
    'nul',
    '[1 2]',
  ];
  for (const document of broken) expect(fieldsOf(document, 'a'), document).toBeUndefined();
  expect(fieldsOf('['.repeat(10_000), 'a')).toBeUndefined();
});

const almostJson = fc
  .tuple(fc.json(), fc.nat(), fc.constantFrom('', ',', '"', '}', ']', '0', '\\', ' ', 'e'))
  .map(
    ([json, at, char]) =>
      json.slice(0, at % (json.length + 1)) + char + json.slice((at % (json.length + 1)) + 1),
  );

it('agrees with JSON.parse about what is JSON', async () => {
  await fc.assert(
    fc.property(fc.oneof(fc.json(), almostJson), (text) => {
      let isJson = true;
      try {
        JSON.parse(text);
      } catch {
        isJson = false;
      }
      // An inserted `e` can turn the digits of a fraction into an exponent beyond the limit of the scanner.
      const isComparable = text.isWellFormed() && !/e[+-]?\d{15}/i.test(text);
      if (isComparable) expect(fieldsOf(text, 'a') !== undefined).toBe(isJson);
    }),
    { numRuns: scaled(5000) },
  );
});

it('reads a document inside of larger memory as if it were alone', async () => {
  const member = fc.record({ a: fc.json(), b: fc.string({ maxLength: 100 }), c: fc.double({ noNaN: true }) });
  const document = fc.oneof(
    almostJson,
    member.map(({ a, b, c }) => `{"b":${JSON.stringify(b)},"a":${a},"c":${JSON.stringify(c)},"a":${a}}`),
  );
  const [inside, alone] = [new FieldReader([[], ['a'], ['b']]), new FieldReader([[], ['a'], ['b']])];
  // Bytes after the document that could be read as a part of it.
  const border = fc.constantFrom('1', '.5', 'e1', '"', '}', ']', ',', ' ', '\\"');
  await fc.assert(
    fc.property(fc.array(fc.tuple(document, border), { minLength: 1, maxLength: 5 }), (parts) => {
      const memory = utf8(parts.flat().join('').padEnd(4096, '7'));
      let start = 0;
      for (const [text, behind] of parts) {
        const bytes = utf8(text);
        expect(inside.read(memory, start, start + bytes.length), text).toBe(alone.read(bytes));
        for (const field of [0, 1, 2]) {
          const at = alone.start(field);
          expect(inside.start(field), text).toBe(at === -1 ? -1 : start + at);
          if (at !== -1) expect(inside.end(field), text).toBe(start + alone.end(field));
        }
        start += bytes.length + utf8(behind).length;
      }
    }),
    { numRuns: scaled(2000) },
  );
});

it('finds what JSON.parse finds, with many paths and repeated members', async () => {
  const step = fc.constantFrom('a', 'b', 'ab', 'ba', 'c', 0, 1, 3);
  const { text } = fc.letrec<{ text: string }>((tie) => {
    const member = fc.tuple(fc.constantFrom('a', '\\u0061', 'b', 'ab', 'b\\u0061', 'c'), tie('text'));
    return {
      text: fc.oneof(
        { maxDepth: 3 },
        fc.nat(99).map(String),
        fc.array(tie('text'), { maxLength: 5 }).map((items) => `[${items.join()}]`),
        fc
          .array(member, { maxLength: 6 })
          .map((all) => `{${all.map(([name, value]) => `"${name}":${value}`).join()}}`),
      ),
    };
  });
  const paths = fc.uniqueArray(fc.array(step, { maxLength: 3 }), {
    maxLength: 40,
    size: 'max',
    selector: (path) => path.join(),
  });
  const follow = (value: unknown, next: string | number): unknown =>
    typeof value === 'object' && Array.isArray(value) === (typeof next === 'number')
      ? (value as Record<string, unknown>)[next]
      : undefined;
  await fc.assert(
    fc.property(paths, fc.array(text, { maxLength: 3 }), (sought, documents) => {
      const reader = new FieldReader(sought);
      for (const document of documents) {
        reader.read(utf8(document));
        const found = sought.map((_, i): unknown =>
          reader.start(i) === -1 ? undefined : JSON.parse(document.slice(reader.start(i), reader.end(i))),
        );
        expect(found).toEqual(sought.map((path) => path.reduce(follow, JSON.parse(document))));
      }
    }),
    { numRuns: scaled(500) },
  );
});

it('finds the same fields in a plain document, although it ends at the last one', () => {
  const paths = [['b', 'c'], ['a'], ['list', 1]];
  const long = 'x'.repeat(3000);
  for (const text of [
    `{"a":"${long}","b":{"c":[2]},"list":[1,2],"z":1}`,
    '{"z":{"a":1},"b":3}',
    '[{"a":1}]',
    '{}',
  ]) {
    const [whole, plain, bytes] = [new FieldReader(paths), new FieldReader(paths), utf8(text)];
    whole.read(bytes);
    plain.readPlain(bytes, 0, bytes.length);
    const list = (reader: FieldReader): unknown =>
      paths.map((_, i) => reader.start(i) >= 0 && [reader.start(i), reader.end(i)]);
    expect(list(plain)).toEqual(list(whole));
  }
});

it('finds the same fields in any plain document, at any position of a larger buffer', async () => {
  const names = ['', 'a', 'b', 'é', 'a,', 'a'.repeat(33)];
  const name = fc.constantFrom(...names);
  const text = fc.string({ unit: fc.constantFrom('"', '\\', ',', '{', '}', '[', ']', ':', '#', 'a', 'é') });
  const leaf = fc.oneof(text, fc.integer(), fc.constant(null));
  const value = fc.oneof(leaf, fc.array(leaf), fc.dictionary(name, fc.oneof(leaf, fc.array(leaf))));
  const sought = fc.subarray([...names.map((one) => [one]), ['a', 'b'], ['b', 0], [0]]);
  await fc.assert(
    fc.property(
      sought,
      fc.dictionary(name, value),
      fc.nat(1),
      fc.nat(4096),
      (paths, document, indent, start) => {
        const json = utf8(JSON.stringify(document, undefined, indent).replaceAll('\n', '\t'));
        fc.pre(isPlainJson(json));
        const end = start + json.length;
        const bytes = utf8('"'.repeat(end + 8));
        bytes.set(json, start);
        const [whole, plain] = [new FieldReader(paths), new FieldReader(paths)];
        whole.read(bytes, start, end);
        plain.readPlain(bytes, start, end);
        const list = (reader: FieldReader): unknown => [
          reader.memberOfArray,
          paths.map((_, i) => reader.start(i) >= 0 && [reader.start(i), reader.end(i)]),
        ];
        expect(list(plain)).toEqual(list(whole));
      },
    ),
    { numRuns: scaled(1000) },
  );
});
