import { expect, it } from 'vitest';
import { formatPath, parsePath, PATH_CHARS_MAX, PATH_STEPS_MAX, PathError } from './json-path.ts';

it.each([
  ['city', ['city']],
  ['address.zip', ['address', 'zip']],
  ['items[0].price', ['items', 0, 'price']],
  ['grid[1][2]', ['grid', 1, 2]],
  ['"first name"."a.b"', ['first name', 'a.b']],
  ['"say ""hi"""', ['say "hi"']],
  ['"CORP\\tom"', ['CORP\\tom']],
  ['first-name', ['first-name']],
  ['größe', ['größe']],
])('reads %s', (text, path) => {
  expect(parsePath(text)).toEqual(path);
  expect(parsePath(formatPath(path))).toEqual(path);
});

it.each(['', '.', 'a.', '.a', 'a..b', 'a b', 'a[', 'a[01]', 'a[-1]', '[0]', 'a[0]b', '"a', 'a"b"'])(
  'refuses %j',
  (text) => {
    expect(() => parsePath(text)).toThrow(PathError);
  },
);

it('has limits', () => {
  expect(() => parsePath(Array.from({ length: PATH_STEPS_MAX + 1 }, () => 'a').join('.'))).toThrow(
    /17 steps, the limit is 16/,
  );
  expect(() => parsePath('a'.repeat(PATH_CHARS_MAX + 1))).toThrow(/513 characters, the limit is 512/);
});
