import { expect, it } from 'vitest';
import { History } from './history.ts';
import { type NameCall, nameProblems, type NameResult } from './reused-keyspace.ts';

type Log = History<NameCall, NameResult>;

/** A history as text. Each operation is instantaneous; a `?` marks an unknown outcome. */
function historyOf(text: string): Log {
  const log: Log = new History(() => 0);
  for (const word of text.split(' ').filter((part) => part !== '')) {
    const [kind, ...keys] = word.replace('?', '').split(':');
    const call = (kind === 'add' ? { kind, key: keys[0] } : { kind }) as NameCall;
    const operation = log.invoke(1, 'name', call);
    if (word.endsWith('?')) log.info(operation);
    else if (kind === 'list') log.ok(operation, { kind: 'keys', keys });
    else log.ok(operation, { kind: 'added' });
  }
  return log;
}

const problems = (text: string, ...final: readonly string[]): readonly string[] =>
  nameProblems(historyOf(text).operations, final);

it.each<[string, ...string[]]>([
  ['add:a list:a', 'a'],
  ['add:a delete create list add:b', 'b'],
  ['add:a delete? create add:b'],
  ['add:a delete? create add:b', 'a', 'b'],
  ['add:a? delete create'],
])('accepts %s, then %s', (text, ...final) => {
  expect(problems(text, ...final)).toEqual([]);
});

it.each<[string, string, ...string[]]>([
  ['acknowledged b is lost', 'add:a delete create add:b'],
  ['acknowledged b is lost', 'delete create add:b list add:c', 'b', 'c'],
  ['acknowledged b is lost', 'delete? create delete create add:b'],
  ['a is back', 'add:a delete create', 'a'],
  ['a is back', 'add:a? delete create list:a'],
  ['x was never added', 'create', 'x'],
])('finds that %s in %s, then %s', (problem, text, ...final) => {
  expect(problems(text, ...final).join('\n')).toContain(problem);
});

it('finds a key whose addition had failed', () => {
  const log: Log = new History(() => 0);
  log.fail(log.invoke(1, 'name', { kind: 'add', key: 'a' }));
  expect(nameProblems(log.operations, ['a'])).toEqual(['a is there, its addition had failed for certain']);
});
