import { expect, it } from 'vitest';
import { EXIT } from './cluster-error.ts';
import { standardOutput } from './output.ts';
import { runCommand } from './run-command.ts';

it.each([
  ['migrate --keyspace shop', 'records-keyspace.txt'],
  ['migrate db/files -k shop', 'records-keyspace.txt'],
  ['migrate resolve --applied 1 --keyspace=shop', 'records-keyspace.txt'],
  ['migrate --mark-applied 2', '"holdfast migrate resolve" with --applied'],
  ['migrate --reapply 2', '"holdfast migrate resolve" with --pending'],
  ['migrate --if-replaced continue', '--partial'],
  ['migrate --last-restore 7', '"holdfast migrate resolve"'],
  ['migrate --keyspaces shop', "unknown option '--keyspaces'"],
  ['status --reapply 2', "unknown option '--reapply'"],
])('refuses "holdfast %s", and names %s', async (line, advice) => {
  const notes: string[] = [];
  const output = { ...standardOutput, note: (text: string) => void notes.push(text) };
  expect(await runCommand(line.split(' '), output)).toBe(EXIT.usage);
  expect(notes).toEqual([expect.stringContaining(advice)]);
});
