import { expect, it } from 'vitest';
import { Pacer, TURN_STEPS } from './pacer.ts';

it('ends a turn by the clock when its work takes longer than its steps say', async () => {
  let nowMs = 0;
  const pacer = new Pacer(
    () => Promise.resolve(),
    () => nowMs,
  );
  const countPieces = async (steps: number, ms: number): Promise<number> => {
    let pieces = 0;
    for (await pacer.wait(); !pacer.isOver; pieces++) {
      pacer.charge(steps);
      nowMs += ms;
    }
    return pieces;
  };
  expect(await countPieces(TURN_STEPS / 32, 0)).toBe(32);
  expect(await countPieces(TURN_STEPS / 32, 1)).toBe(5);
  // Occasional cheap work rarely pauses.
  expect(await countPieces(TURN_STEPS / 1024, 1000)).toBe(64);
});
