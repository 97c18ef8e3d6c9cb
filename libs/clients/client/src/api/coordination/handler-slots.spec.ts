import { expect, it } from 'vitest';
import { HandlerSlots } from './handler-slots.ts';
import { VirtualClock } from '../../../testing/virtual-clock.ts';

it('passes a slot over a message whose delivery has ended while it waited', async () => {
  const slots = new HandlerSlots(new VirtualClock(), 1, 2);
  const acquired = [true, false, true].map(async (isValid) => slots.acquire(() => isValid));
  slots.release(1);
  expect(await Promise.all(acquired)).toEqual([true, false, true]);
});
