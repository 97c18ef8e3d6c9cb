import { expect, it } from 'vitest';
import { HistoryReads } from './history-reads.ts';

const LIMITS = { readsMax: 3, readsPerTenantMax: 2 };

/** Passes of given lengths, and the order in which they get their turns. */
function world(limits = LIMITS) {
  const deferred: (() => void)[] = [];
  const reads = new HistoryReads({ defer: (task) => deferred.push(task) }, limits);
  const turns: string[] = [];
  const pass = (tenant: string, pauses: number, versions = 1000): Promise<void> =>
    reads.run(tenant, async (pause) => {
      turns.push(`${tenant} begins`);
      for (let i = 0; i < pauses; i++) {
        await pause(versions);
        turns.push(tenant);
      }
      turns.push(`${tenant} ends`);
    });
  const turn = async (count = 1): Promise<void> => {
    for (let i = 0; i < count; i++) {
      for (const task of deferred.splice(0)) task();
      for (let microtask = 0; microtask < 20; microtask++) await Promise.resolve();
    }
  };
  return { pass, turn, turns };
}

it('does not let a short pass wait for long ones', async () => {
  const { pass, turn, turns } = world();
  void pass('large', 100);
  void pass('large', 100);
  await turn(50);
  turns.length = 0;
  void pass('small', 2);
  await turn(5);
  expect(turns).toContain('small ends');
});

it('shares the turns equally between tenants, however many passes they have', async () => {
  const { pass, turn, turns } = world();
  void pass('many', 100);
  void pass('many', 100);
  void pass('one', 100);
  await turn(41);
  const had = (tenant: string): number => turns.filter((name) => name === tenant).length;
  expect(Math.abs(had('many') - had('one'))).toBeLessThanOrEqual(1);
});

it('opens a few passes per tenant, and begins the next when one ends', async () => {
  const { pass, turn, turns } = world();
  const all = [pass('many', 2), pass('many', 2), pass('many', 2), pass('other', 2)];
  await turn(0);
  expect(turns).toEqual(['many begins', 'many begins', 'other begins']);
  await turn(20);
  await Promise.all(all);
  expect(turns.filter((name) => name === 'many ends')).toHaveLength(3);
});

it('begins the next pass after one that failed', async () => {
  const deferred: (() => void)[] = [];
  const reads = new HistoryReads(
    { defer: (task) => deferred.push(task) },
    { readsMax: 1, readsPerTenantMax: 1 },
  );
  const failed = reads.run('a', () => Promise.reject(new Error('damaged')));
  const next = reads.run('b', () => Promise.resolve('read'));
  await expect(failed).rejects.toThrow('damaged');
  await expect(next).resolves.toBe('read');
});
