import * as fc from 'fast-check';
import { type Item, readItem, type ScalarType } from '../src/values/attribute-value.ts';
import { toCanonicalNumber } from '../src/values/number.ts';

const text = fc.string({
  unit: fc.constantFrom('a', 'b', '/', '%', '\0', '"', '\\', 'é', '\uffff', '😀', '\u{10ffff}'),
  minLength: 1,
  maxLength: 4,
});
const number = fc
  .tuple(
    fc.oneof(fc.bigInt(-120n, 120n), fc.bigInt(-(10n ** 38n) + 1n, 10n ** 38n - 1n)),
    fc.constantFrom(-130, -2, -1, 0, 0, 1, 88),
  )
  .map(([digits, exponent]) => toCanonicalNumber(`${digits}e${exponent}`));
const binary = fc
  .array(fc.constantFrom(0, 1, 0x7f, 0xfb, 0xff), { minLength: 1, maxLength: 4 })
  .map((bytes) => Buffer.from(bytes).toString('base64'));

/** The content of short scalars, which often share a prefix. */
export const SCALARS: Readonly<Record<ScalarType, fc.Arbitrary<string>>> = { S: text, N: number, B: binary };

const name = fc.constantFrom('a', 'b', '__proto__', '$hex', '$base64', '$set', '$map', '$packed', 'x"\n');
const { members } = fc.letrec<{ value: object; members: object }>((tie) => ({
  value: fc.oneof(
    { maxDepth: 4 },
    fc.constantFrom<object>(
      { NULL: true },
      { BOOL: true },
      { BOOL: false },
      { S: '' },
      { S: '00ff' },
      { S: '\0'.repeat(3000) },
      { B: '' },
      { B: 'AAAA'.repeat(700) },
    ),
    ...Object.entries(SCALARS).flatMap(([type, content]) => [
      content.map((one) => ({ [type]: one })),
      fc.uniqueArray(content, { minLength: 1, maxLength: 3 }).map((set) => ({ [`${type}S`]: set })),
    ]),
    { weight: 3, arbitrary: fc.array(tie('value'), { maxLength: 3 }).map((L) => ({ L })) },
    { weight: 5, arbitrary: tie('members').map((M) => ({ M })) },
  ),
  members: fc
    .array(fc.tuple(name, tie('value')), { maxLength: 3 })
    .map((entries) => Object.fromEntries(entries)),
}));

/** Items with all types, and with the names that documents use for themselves. */
export const ITEMS: fc.Arbitrary<Item> = members.map((json) => readItem(json));
