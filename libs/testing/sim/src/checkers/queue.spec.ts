import { describe, expect, it } from 'vitest';
import { History } from './history.ts';
import { type QueueCall, queueProblems, type QueueResult } from './queue.ts';

type Log = History<QueueCall, QueueResult>;
const newLog = (): Log => new History(() => 0);
const begin = (log: Log, call: QueueCall) => log.invoke(1, 'q', call);
const done = (log: Log, call: QueueCall): void => log.ok(begin(log, call), { kind: 'done' });
const add = (log: Log, ...jobs: readonly string[]): void => done(log, { kind: 'add', jobs });
const take = (log: Log, job: string): void => done(log, { kind: 'take', job });
const poll = (log: Log, job: string | undefined, last = false): void =>
  log.ok(begin(log, { kind: 'look', last }), { kind: 'seen', job });

function problems(fill: (log: Log) => void, final: readonly string[]): string {
  const log = newLog();
  fill(log);
  return queueProblems(log.operations, final).join('\n');
}

describe('accepts', () => {
  it('jobs that are found from both ends, taken and cleared', () => {
    const log = newLog();
    poll(log, undefined);
    add(log, 'a', 'b', 'c', 'd');
    poll(log, 'a');
    poll(log, 'd', true);
    take(log, 'a');
    take(log, 'd');
    poll(log, 'b');
    done(log, { kind: 'clear', before: 'c' });
    poll(log, 'c');
    expect(queueProblems(log.operations, ['c'])).toEqual([]);
  });

  it('whatever became of what is unknown or under way', () => {
    const log = newLog();
    add(log, 'a');
    log.info(begin(log, { kind: 'take', job: 'a' }));
    log.info(begin(log, { kind: 'add', jobs: ['b'] }));
    log.info(begin(log, { kind: 'clear', before: 'b' }));
    const clear = begin(log, { kind: 'clear', before: 'z' });
    add(log, 'c');
    log.info(clear);
    for (const job of ['a', 'b', 'c', undefined]) poll(log, job);
    for (const final of [[], ['a'], ['b', 'c']]) expect(queueProblems(log.operations, final)).toEqual([]);
  });
});

describe('finds', () => {
  it('a job that is lost, or back, or from nowhere', () => {
    expect(problems((log) => add(log, 'a'), [])).toContain('a is lost');
    const taken = (log: Log): void => {
      add(log, 'a');
      take(log, 'a');
    };
    expect(problems(taken, ['a'])).toContain('a is back');
    expect(problems(() => undefined, ['a'])).toContain('a was never added');
  });

  it('a job that was cleared, unless it came meanwhile', () => {
    const cleared = (log: Log): void => {
      add(log, 'a');
      const clear = begin(log, { kind: 'clear', before: 'z' });
      add(log, 'b');
      log.ok(clear, { kind: 'done' });
    };
    expect(problems(cleared, ['a', 'b'])).toBe('a is back');
    expect(problems(cleared, [])).toBe('');
  });

  it('a job that two have taken', () => {
    const twice = (log: Log): void => {
      add(log, 'a');
      take(log, 'a');
      take(log, 'a');
    };
    expect(problems(twice, [])).toContain('a was taken by 2');
  });

  it('a look that passes over a job, from either end, or sees one that is gone', () => {
    const over = (log: Log): void => {
      add(log, 'a', 'b', 'c');
      poll(log, 'b');
      poll(log, 'b', true);
      poll(log, undefined);
      take(log, 'b');
      poll(log, 'b');
    };
    const found = problems(over, ['a', 'c']);
    for (const text of [
      'finds b and passes over a',
      'finds b and passes over c',
      'finds nothing and passes over a',
    ])
      expect(found).toContain(text);
    expect(found).toContain('a look finds b, which is not there');
  });
});
