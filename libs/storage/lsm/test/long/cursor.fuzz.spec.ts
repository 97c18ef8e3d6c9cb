import { describe, expect, it } from 'vitest';
import { CursorWalks } from '../../testing/cursor-walks.ts';

describe('cursors over keys that are mostly deleted', () => {
  it('show what was there when they were made, whatever is written in their pauses', async () => {
    let shown = 0;
    let stops = 0;
    for (let seed = 1; seed <= 8; seed++) {
      const walks = new CursorWalks(seed);
      try {
        await walks.run(600);
      } catch (error) {
        throw new Error(`seed ${seed}`, { cause: error });
      }
      shown += walks.shown;
      stops += walks.stops;
    }
    expect(shown).toBeGreaterThan(1_000);
    expect(stops).toBeGreaterThan(100);
  });
});
