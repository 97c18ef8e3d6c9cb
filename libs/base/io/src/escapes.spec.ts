import { execFileSync } from 'node:child_process';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { escapeControls, formatField, quoteForShell } from './escapes.ts';

const PIECES = [
  ...'\'"\\\n\r\t !#=~*;a1é\u001b\u0003\u009b\u202e'.split(''),
  '$(echo x)',
  '`echo x`',
  '$HOME',
  'base64:',
  '\\n',
];
const text = fc.string({ unit: fc.constantFrom(...PIECES), maxLength: 6 });
const CONTROL = /[\p{Cc}\u202e]/u;

it('quotes any text as one word on one line, which Bash returns unchanged', async () => {
  await fc.assert(
    fc.property(fc.array(text, { minLength: 100, maxLength: 100 }), (words) => {
      const line = words.map(quoteForShell).join(' ');
      expect(line).not.toMatch(CONTROL);
      const printed = execFileSync('bash', ['--norc', '-c', String.raw`printf '%s\0' ${line}`], {
        encoding: 'utf8',
      });
      expect(printed.split('\0').slice(0, -1)).toEqual(words);
    }),
    { numRuns: 5 },
  );
});

it('quotes only what a shell could change, which in Zsh includes a leading equals sign', () => {
  expect(['users/42', 'a=b', '=ls', ''].map(quoteForShell)).toEqual(['users/42', 'a=b', "'=ls'", "''"]);
});

it('formats a field from which the text can be recovered', async () => {
  await fc.assert(
    fc.property(text, (one) => {
      const field = formatField(one);
      expect(field).not.toMatch(CONTROL);
      expect(field).not.toMatch(/^base64:|^\s|\s$/);
      expect(field.startsWith('"') ? JSON.parse(field) : field).toBe(one);
    }),
  );
});

it('keeps the meaning of JSON when it escapes control characters', async () => {
  await fc.assert(
    fc.property(text, (one) => {
      expect(JSON.parse(escapeControls(JSON.stringify(one)))).toBe(one);
      expect(escapeControls(one).replaceAll(/[\t\n]/g, '')).not.toMatch(CONTROL);
    }),
  );
});
