import { type Client, OpKind, type OpResult } from '@holdfast/client';
import { utf8 } from '@holdfast/io';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { sharedProcess, type LaunchedCluster } from '../../framework/launched-cluster.ts';
import { command } from '../../framework/command.ts';
import { connect } from '../../framework/patient-client.ts';

const keyspace = 'leased-rows';
let lease: number;
let cluster: LaunchedCluster;
let nodes: Client;

beforeAll(async () => {
  cluster = await sharedProcess();
  nodes = await connect(cluster.nodesUrl);
  await nodes.keyspaces.create(keyspace);
  ({ id: lease } = await nodes.coordination.grantLease(3_600_000));
  const key = utf8('leased');
  const success = [
    { kind: OpKind.put, key, value: utf8('{}'), contentType: utf8('application/json'), lease },
  ];
  const transaction = { checks: [], success, failure: [] };
  await nodes.execute({ kind: OpKind.transaction, keyspace, key, transaction });
  await nodes.keyspace(keyspace).set('plain', {});
});
afterAll(async () => {
  await nodes.coordination.revokeLease(lease);
  await nodes.close();
});

describe.each(['nodesUrl', 'gatewayUrl'] as const)('the lease of a key through %s', (way) => {
  it('is in every kind of read, and stays after an UPDATE in a transaction', async () => {
    await using db = await connect(cluster[way], { token: cluster.rootKey });
    const rows = db.keyspace(keyspace);
    await db.transaction(async (tx) => {
      await tx.query(`UPDATE "${keyspace}" SET n = 1 WHERE _key = 'leased'`);
    });
    const key = utf8('leased');
    const transaction = { checks: [], success: [{ kind: OpKind.get, key }], failure: [] };
    const step: OpResult = await db.execute({ kind: OpKind.transaction, keyspace, key, transaction });
    const reads = [
      await rows.get('leased'),
      (await rows.getMany(['leased', 'plain']))[0],
      (await rows.scan({ limit: 1 }).next()).value ?? undefined,
      step.transaction().results[0],
      await db.execute({ kind: OpKind.getRevision, keyspace, key }),
    ];
    expect(reads.map((read) => read?.lease)).toEqual(reads.map(() => lease));
    expect(await rows.get('plain')).not.toHaveProperty('lease');
  });

  it('makes an export omit the key', async () => {
    const environment = { HOLDFAST_URL: cluster[way], HOLDFAST_TOKEN: cluster.rootKey };
    const { code, out, err } = await command(['export', '-', '-k', keyspace], environment);
    expect([code, JSON.parse(out)]).toMatchObject([0, { key: 'plain' }]);
    expect(err).toContain('attached to leases: 1');
  });
});
