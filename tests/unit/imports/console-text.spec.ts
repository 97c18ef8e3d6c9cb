import { execFileSync } from 'node:child_process';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { cliLine, curlLine } from '../../../apps/admin/web/src/parts/shell-lines.ts';
import { toCsv } from '../../../apps/admin/web/src/query/result-csv.ts';
import { formatAdvice } from '../../../apps/cli/src/format-advice.ts';
import { formatCommand } from '../../../libs/features/backup/src/restore/attention.ts';
import { findFormulas, hostileText } from '../../framework/hostile-text.ts';

/** The arguments of the commands of a script, whose programs are functions. As in an interactive Zsh, `#` begins no comment. */
function listArguments(script: string): readonly string[] {
  const functions = String.raw`curl() { printf '%s\0' "$@"; cat; }; holdfast() { printf '%s\0' "$@"; }`;
  const lines = `${functions}\n${script.replaceAll(/^# /gm, 'holdfast ')}`;
  return execFileSync('bash', ['--norc', '-c', lines], {
    encoding: 'utf8',
    env: { PATH: process.env['PATH'] },
    input: '',
  }).split('\0');
}

it('gives a shell the stored text of snippets and of advice as arguments, and runs none of it', async () => {
  await fc.assert(
    fc.property(hostileText, (text) => {
      const lines = [
        curlLine('http://gateway.invalid', {
          method: 'PUT',
          path: '/k',
          headers: { Type: text },
          body: text,
        }),
        cliLine('put', text),
        formatAdvice({ kind: 'feed', problem: text, command: formatCommand('holdfast', [], { name: text }) }),
      ].join('\n');
      expect(lines.split(/\p{Cc}/u)).toHaveLength(4);
      expect(listArguments(lines).slice(5)).toEqual([
        '-H',
        `Type: ${text}`,
        '--data-raw',
        text,
        'put',
        text,
        text,
        '--name',
        text,
        '',
      ]);
    }),
    { numRuns: 40 },
  );
});

it('sends a value with a zero byte through a pipe', () => {
  const line = curlLine('http://gateway.invalid', { method: 'PUT', path: '/k', body: 'a\\n\u00001' });
  expect(listArguments(line).slice(-3)).toEqual(['@-', 'a\\n', '1']);
});

it('exports no formula from the console, in a key, a name or a value', async () => {
  await fc.assert(
    fc.property(hostileText, hostileText, hostileText, (key, name, value) => {
      const { text } = toCsv([JSON.stringify({ _key: key, _value: { [name]: value, n: -1 } })]);
      expect(findFormulas(text)).toEqual([]);
      expect(text).toMatch(/^\uFEFF.*,-1\n$/s);
    }),
  );
});

it('says that the CSV of the console lacks the values that are not JSON', () => {
  const rows = ['{"_key":"a","_value":{}}', '{"_key":"b"}'];
  expect(toCsv(rows).remarks.at(0)).toMatch(/not JSON \(1\).*holdfast export/);
  expect(toCsv(rows.slice(0, 1)).remarks).toEqual([]);
});
