import { Prng } from '@holdfast/io';
import { expect, it } from 'vitest';
import { chooseReservation, chooseRetry, FIRST_ATTEMPT } from './policy.ts';

const EASY = { tookMs: 10, leftMs: 5000, hasTurn: true };

/** The retries after the same conflict, several times in a row. */
function follow(conflict, count, circumstances = EASY) {
  const random = new Prng(1);
  let history = FIRST_ATTEMPT;
  return Array.from({ length: count }, () => {
    const retry = chooseRetry(history, conflict, circumstances, random);
    ({ history } = retry);
    return retry;
  });
}

it('backs off within a ceiling that doubles, and within the remaining time', () => {
  const retries = follow({}, 12);
  for (const [i, { delayMs, needsTurn }] of retries.entries())
    expect([delayMs <= Math.min(10 * 2 ** i, 640), needsTurn]).toEqual([true, true]);
  expect(Math.max(...retries.map(({ delayMs }) => delayMs))).toBeGreaterThan(160);
  expect(follow({}, 12, { ...EASY, leftMs: 60 }).every(({ delayMs }) => delayMs <= 10)).toBe(true);
});

it('reuses results three times in a row, and only with the turn for the key', () => {
  expect(follow({ canReuse: true }, 5).map(({ history }) => history.reuses)).toEqual([1, 2, 3, 0, 1]);
  expect(follow({ canReuse: true }, 1, { ...EASY, hasTurn: false })[0].history.reuses).toBe(0);
});

it.each(['avoided', 'reserved', 'queued'])('does not delay after a conflict that is %s', (remedy) => {
  expect(follow({ remedy }, 3).at(-1)).toMatchObject({ delayMs: 0, needsTurn: remedy === 'queued' });
});

it('gives up if another attempt could be cut short by the deadline', () => {
  expect(
    chooseRetry(FIRST_ATTEMPT, { remedy: 'reserved' }, { ...EASY, leftMs: 19 }, new Prng(1)),
  ).toBeUndefined();
});

it('reserves from the third to the eighteenth attempt, with the age of the first failure, unless the attempt is slow', () => {
  const histories = follow({ failedAt: 7 }, 18).map(({ history }) => history);
  expect(histories.filter((one) => chooseReservation(one, 0) === 7).map(({ attempt }) => attempt)).toEqual(
    Array.from({ length: 16 }, (_, i) => 3 + i),
  );
  expect(chooseReservation(histories[2], 2000)).toBeUndefined();
});
