import { utf8 } from '@holdfast/io';
import { expect, it } from 'vitest';
import { LostAnswers } from './lost-answers.ts';

it('gives a lost response to the next equal request of the same client, once', async () => {
  const lost = new LostAnswers<number>();
  const body = utf8('sum 1');
  lost.keep('a', body, Promise.resolve(7), 0);
  expect(lost.take('b', body, 1)).toBeUndefined();
  expect(lost.take('a', utf8('sum 2'), 1)).toBeUndefined();
  expect(await lost.take('a', body, 1)).toBe(7);
  expect(lost.take('a', body, 1)).toBeUndefined();
});

it('forgets it after a minute', () => {
  const lost = new LostAnswers<number>();
  lost.keep('a', utf8('x'), Promise.resolve(7), 0);
  expect(lost.take('a', utf8('x'), 60_000)).toBeUndefined();
});
