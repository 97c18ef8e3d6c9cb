import { hash } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { bytes } from '@holdfast/client';
import { connect } from '@holdfast/client/node';
import { nodesUrl, until } from '@holdfast/launcher';
import { directoryBytes } from '../harness/process-usage.ts';
import { inLoops, numberedKey, randomValue, withRetries } from '../harness/benchmark-cluster.ts';
import type { Curve } from './axes.ts';
import { type GrowingCluster, measureSeconds, WAIT_MS_MAX } from './growing-cluster.ts';

const VALUE_BYTES = 16 * 1024;
const BATCH_ROWS = 64;

/**
 * Loads rows that do not compress, restarts a node, adds a fourth one, and restores a backup into another keyspace. Another client writes and
 * reads one row all the time. At the end, every row of both keyspaces is compared.
 */
export async function growData(cluster: GrowingCluster, gigabytes: number): Promise<Curve> {
  const { db, processes } = cluster;
  const batches = Math.ceil((gigabytes * 1e9) / VALUE_BYTES / BATCH_ROWS);
  const digests: string[] = [];
  const curve: Curve = {};
  await using other = await connect(nodesUrl(processes.ports.nodes), {
    token: processes.nodeToken,
    deadlineMs: 60_000,
  });

  const step = async (name: string, work: () => Promise<unknown>): Promise<void> => {
    const probe = other.keyspace<number>('default');
    const state = { isOver: false, slowest: 0 };
    const probing = (async () => {
      for (let i = 0; !state.isOver; i++, await sleep(50)) {
        const seconds = await measureSeconds(async () => {
          await withRetries(() => probe.set('probe', i));
          if ((await probe.get('probe'))?.value !== i) throw new Error('the probed row is wrong');
        });
        state.slowest = Math.max(state.slowest, seconds);
      }
    })();
    const [seconds] = await Promise.all([measureSeconds(work).finally(() => (state.isOver = true)), probing]);
    curve[name] = {
      seconds,
      'slowest put and get, s': state.slowest,
      'on disk, GB': directoryBytes(processes.dataDirectory) / 1e9,
    };
    console.log(name, curve[name]);
  };

  const compare = async (keyspace: string): Promise<void> => {
    let row = 0;
    // A listing must end within the retention of its revision.
    for (let batch = 0; batch < batches; batch += 100) {
      const interval = {
        start: numberedKey(batch * BATCH_ROWS),
        end: numberedKey((batch + 100) * BATCH_ROWS),
      };
      for await (const { key, value } of db.keyspace(keyspace, bytes).scan(interval)) {
        if (key !== numberedKey(row) || hash('sha1', value) !== digests[row++])
          throw new Error(`${keyspace}: the row ${key} is wrong`);
      }
    }
    if (row !== digests.length) throw new Error(`${keyspace} has ${row} of ${digests.length} rows`);
  };

  const runJob = async (path: string, body: object): Promise<{ readonly id: string }> => {
    const headers = { authorization: `Bearer ${processes.rootKey}`, 'content-type': 'application/json' };
    type Job = { readonly id: string; readonly state: string; readonly result: { readonly id: string } };
    const begun = await fetch(`${processes.adminUrl}/v1${path}`, {
      method: 'POST',
      headers,
      body: JSON.stringify(body),
    });
    if (!begun.ok) throw new Error(await begun.text());
    const { id } = (await begun.json()) as Job;
    const job = await until('the job has ended', 6 * WAIT_MS_MAX, async () => {
      await sleep(1000);
      const current = (await (await fetch(`${processes.adminUrl}/v1/jobs/${id}`, { headers })).json()) as Job;
      return ['done', 'failed', 'cancelled'].includes(current.state) && current;
    });
    if (job.state !== 'done') throw new Error(JSON.stringify(job));
    return job.result;
  };

  await db.keyspaces.create('rows');
  await step('load', () =>
    inLoops(4, batches, (batch) => {
      const entries = Array.from({ length: BATCH_ROWS }, (_, i) => {
        const value = randomValue(VALUE_BYTES);
        digests[batch * BATCH_ROWS + i] = hash('sha1', value);
        return [numberedKey(batch * BATCH_ROWS + i), value] as const;
      });
      return withRetries(() => db.keyspace('rows', bytes).setMany(entries));
    }),
  );
  await step('restart', () => cluster.restartNode());
  await step('fourth node', () => cluster.addNode().then(() => cluster.awaitRebalancing(0.5)));
  processes.spawn('admin');
  try {
    await processes.ready(WAIT_MS_MAX, ['admin']);
    let backup = '';
    await step('backup', async () => ({ id: backup } = await runJob('/backups', {})));
    await step('restore', () =>
      runJob('/jobs', { kind: 'restore', parameters: { backup, keyspace: 'rows', to: 'copy' } }),
    );
  } finally {
    await processes.end('admin', 'SIGKILL');
  }
  await step('compare', () => compare('rows').then(() => compare('copy')));
  return curve;
}
