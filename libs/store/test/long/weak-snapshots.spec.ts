import type { Keyspace } from '@holdfast/client';
import { SimulatedCluster } from '@holdfast/sim';
import { findLeader, separate } from '@holdfast/sim/testing/range-leader';
import { collect } from '@holdfast/sim/testing/ranges-cluster';
import { expect, it } from 'vitest';

const EVENTUAL = { consistency: 'eventual', deadlineMs: 2_000 } as const;

/** Three accounts with a total of 100, each in a range of its own. */
class Bank extends SimulatedCluster {
  readonly client = this.startAll().connect(0);
  readonly accounts: Keyspace<number> = this.client.keyspace<number>('default');

  async open(): Promise<this> {
    await this.settle(
      this.accounts.setMany([
        ['a', 100],
        ['m', 0],
        ['z', 0],
      ]),
    );
    for (const key of ['m', 'z']) await this.settle(this.client.cluster.split('default', key));
    await this.pass(500);
    return this;
  }

  async transfer(moved: number): Promise<number> {
    return (
      await this.accounts
        .atomic()
        .set('a', 100 - moved)
        .set('z', moved)
        .commit()
    ).revision;
  }

  async values(options: Parameters<Keyspace<number>['scan']>[0]): Promise<readonly unknown[]> {
    return (await this.settle(collect(this.accounts.scan(options)))).map(({ value }) => value);
  }

  /** Ends all nodes but one that does not lead the range of the first account. */
  loseMajority(): void {
    const { server: leader } = findLeader(this, 'a');
    const survivor = this.servers.find((server) => server !== leader);
    for (const server of this.servers) if (server !== survivor) this.kill(server, 'power');
  }
}

it.each([
  { consistency: 'eventual' },
  { consistency: 'bounded', maxStalenessMs: 1_000 },
  { consistency: 'strong' },
] as const)(
  '$consistency scans and queries show whole transactions, at the revision that they name',
  async (level) => {
    const bank = await new Bank().open();
    const moved = new Map<number, number>();
    const seen: (readonly [revision: number | undefined, values: readonly number[]])[] = [];
    let isOver = false;
    const transfers = async (): Promise<void> => {
      for (let i = 1; i <= 60; i++) moved.set(await bank.transfer(i), i);
      isOver = true;
    };
    const reads = async (): Promise<void> => {
      for (let reverse = false; ; reverse = !reverse) {
        const scan = bank.accounts.scan({ ...level, reverse });
        const values = (await collect(scan)).map(({ value }) => value);
        seen.push([scan.revision, reverse ? values.toReversed() : values]);
        const query = bank.client.query<{ _value: number }>('SELECT _value FROM "default"', [], level);
        const rows = await query.all();
        seen.push([query.revision, rows.map(({ _value }) => _value)]);
        if (isOver) return;
      }
    };
    await bank.settle(Promise.all([transfers(), reads()]));
    for (const [revision, values] of seen) {
      expect(revision).toBeGreaterThan(0);
      const [, n = 0] = [...moved].findLast(([at]) => at <= revision!) ?? [];
      expect(values).toEqual([100 - n, 0, n]);
    }
  },
);

it('an eventual scan honours the minimal revision', async () => {
  const bank = await new Bank().open();
  for (let i = 1; i <= 6; i++) {
    const minRevision = await bank.settle(bank.transfer(i));
    expect(await bank.values({ ...EVENTUAL, minRevision })).toEqual([100 - i, 0, i]);
  }
});

it('the revision of a scan is not below a minimal revision from a leader with a later clock', async () => {
  const bank = await new Bank({ settings: { leaders: 'spread' } }).open();
  await bank.pass(3_000);
  const { server: first } = findLeader(bank, 'a');
  const key = ['m', 'z'].find((one) => findLeader(bank, one).server !== first)!;
  const { server: ahead } = findLeader(bank, key);
  separate(bank, first, ahead);
  for (let i = 0; i < 5; i++) {
    const { time } = ahead.node!;
    time.observe(time.nowMs() + 100);
    const { revision } = await bank.settle(bank.accounts.set(key, i));
    const scan = bank.accounts.scan({ ...EVENTUAL, end: 'b', minRevision: revision });
    await bank.settle(collect(scan));
    expect(scan.revision).toBeGreaterThanOrEqual(revision);
  }
});

it('an eventual scan does not choose a revision outside of a short retention window', async () => {
  const bank = await new Bank({ settings: { retentionMs: 300 } }).open();
  for (let i = 0; i < 6; i++) {
    await bank.pass(400);
    expect(await bank.values(EVENTUAL)).toEqual([100, 0, 0]);
  }
});

it('eventual reads work without a majority, although one range has had no writes for longer than the retention', async () => {
  const bank = await new Bank({ settings: { retentionMs: 5_000 } }).open();
  await bank.pass(8_000);
  await bank.settle(bank.transfer(7));
  await bank.pass(200);
  bank.loseMajority();
  for (const waitMs of [500, 60_000]) {
    await bank.pass(waitMs);
    expect(await bank.values({ ...EVENTUAL, pageSize: 1 })).toEqual([93, 0, 7]);
    expect(await bank.settle(bank.accounts.count(EVENTUAL))).toBe(3);
    const query = bank
      .connect(waitMs === 500 ? 1 : 2)
      .query('SELECT SUM(_value) AS total FROM "default"', [], EVENTUAL);
    expect(await bank.settle(query.all())).toEqual([{ total: 100 }]);
  }
});

it('a replica does not answer at a revision that it has not closed', async () => {
  const bank = await new Bank().open();
  const { server: leader } = findLeader(bank, 'a');
  const { servers, network } = bank;
  const behind = servers.find((server) => server !== leader)!;
  for (const { machine } of servers) network.link(machine.host, behind.machine.host).sever();
  const { revision } = await bank.settle(bank.accounts.set('a', 1));
  await bank.pass(1_500);
  for (let i = 0; i < 6; i++)
    expect(await bank.values({ consistency: 'eventual', revision, end: 'b' })).toEqual([1]);
});

it('a node that has restarted without a majority serves one range, and scans without a snapshot', async () => {
  const bank = await new Bank().open();
  for (const server of bank.servers) bank.kill(server, 'power');
  await bank.pass(500);
  bank.start(bank.servers[0]);
  await bank.pass(5_000);
  expect(await bank.values({ ...EVENTUAL, snapshot: false })).toEqual([100, 0, 0]);
  expect(await bank.values({ ...EVENTUAL, end: 'b' })).toEqual([100]);
});
