import { afterEach, expect, it, vi } from 'vitest';
import { EventLoopYielder } from './event-loop-yielder.ts';

afterEach(() => vi.restoreAllMocks());

it('checks the time after every large value, and after many small ones', async () => {
  const uptime = vi.spyOn(process, 'uptime').mockReturnValue(1);
  const turns = new EventLoopYielder();
  expect(turns.due(1_000_000)).toBeUndefined();
  uptime.mockReturnValue(1.003);
  const small = Array.from({ length: 16 }, () => turns.due(100));
  expect(small.findIndex((turn) => turn !== undefined)).toBe(15);
  const turn = turns.due(1_000_000);
  expect(turn).toBeInstanceOf(Promise);
  await turn;
  expect(turns.due(1_000_000)).toBeUndefined();
});
