import { expect, it } from 'vitest';
import { formatCommand } from './attention.ts';

it.each([
  ['a/b', 'run a/b --on'],
  ["$(a) 'b", String.raw`run '$(a) '\''b' --on`],
  ["a\n'", String.raw`run $'a\n\x27' --on`],
  ['--url=x', 'run --on -- --url=x'],
])('quotes the name %j', (name, command) =>
  expect(formatCommand('run', [name], { on: true, off: false, absent: undefined })).toBe(command),
);
