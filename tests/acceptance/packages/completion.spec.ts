import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { completionScript } from '../../../apps/cli/src/commands/completion-command.ts';
import { createProgram } from '../../../apps/cli/src/program.ts';
import { isInstalled } from '../../framework/is-installed.ts';
import { skipIf } from '../../framework/skip-if.ts';

const silent = {
  line: () => undefined,
  json: () => undefined,
  bytes: () => undefined,
  note: () => undefined,
  interactive: false,
};
const program = await createProgram(silent);

it.each([
  ['holdfast ge', 'get'],
  ['holdfast api-key c', 'create'],
  ['holdfast get k --cons', '--consistency'],
  ['holdfast api-key create --te', '--tenant'],
])('completes in bash: %s', skipIf(!isInstalled('bash'), 'needs bash'), (line, word) => {
  const words = line.split(' ');
  const script = `${completionScript(program, 'bash')}
COMP_WORDS=(${words.map((one) => `'${one}'`).join(' ')}); COMP_CWORD=${words.length - 1}; _holdfast; echo "\${COMPREPLY[*]}"`;
  expect(execFileSync('bash', ['-c', script]).toString().split(/\s+/)).toContain(word);
});
