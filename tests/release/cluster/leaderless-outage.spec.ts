import { pause } from '@holdfast/launcher';
import { expect, it, onTestFailed } from 'vitest';
import { WAIT_MS_MAX, clusterOfFile } from '../../framework/launched-cluster.ts';
import { outage } from '../../framework/outage.ts';

const openCluster = clusterOfFile();

/** How long two of three nodes are dead. The nightly workflow sets 10. */
const MINUTES = Number(process.env['OUTAGE_MINUTES'] ?? 2);
/** The end of the log of the nodes. */
const LOG_CHARACTERS_SHOWN = 20_000;

it(
  `clients of a leaderless keyspace work for ${MINUTES} minutes with two of three nodes dead`,
  { timeout: MINUTES * 60_000 + 8 * WAIT_MS_MAX },
  async () => {
    const cluster = await openCluster();
    onTestFailed(() => console.log(cluster.log.slice(-LOG_CHARACTERS_SHOWN)));
    const created = await cluster.http.request('POST', '/v1/keyspaces', {
      body: JSON.stringify({ name: 'carts', replication: { mode: 'leaderless' } }),
      headers: { 'content-type': 'application/json' },
    });
    expect(created.status).toBe(201);
    await outage(cluster, 'carts', () => pause(MINUTES * 60_000));
  },
);
