import { type Random, randomInteger, randomPick } from '@holdfast/io';
import type { SetCall, SetResult } from '../checkers/merging-sets.ts';
import { LeaderlessWorker } from './leaderless-workload.ts';

/** Few, so that clients add and remove the same element at the same time. */
export const SET_KEYS: readonly string[] = ['pen', 'ink'];
const ELEMENTS: readonly string[] = ['red', 'green', 'blue'];

/** Changes and reads of a few sets, with all levels. */
export class SetWorker extends LeaderlessWorker<SetCall, SetResult, readonly string[]> {
  protected async step(random: Random): Promise<void> {
    const key = randomPick(random, SET_KEYS);
    const level = randomPick(random, this.levels);
    const options = { deadlineMs: this.pace.deadlineMs, consistency: level };
    const element = randomPick(random, ELEMENTS);
    const kind = randomPick(random, ['add', 'add', 'remove', 'get'] as const);
    if (kind === 'get') {
      const call = this.history.invoke(this.process, key, { kind, level });
      await this.record(call, true, async () => {
        const item = await this.keyspace.get(key, options);
        return { elements: item?.value ?? [] };
      });
      return;
    }
    // Some changes do both. An element that comes back with the same change is there afterwards.
    const both = kind === 'add' && randomInteger(random, 0, 3) === 0;
    const change = { [kind]: [element], ...(both && { remove: [element] }) };
    const call = this.history.invoke(this.process, key, { kind, element, level });
    const before = this.repeats();
    await this.record(call, false, async () => {
      await this.keyspace.change(key, change, options);
      this.writes++;
      return { isRepeated: this.repeats() > before };
    });
  }
}
