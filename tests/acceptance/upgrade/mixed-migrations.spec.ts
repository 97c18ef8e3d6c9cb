import { freePorts, httpUrl } from '@holdfast/launcher';
import { migrate, resolveMigrations } from '@holdfast/migrate/node';
import { expect, it, onTestFinished } from 'vitest';
import { prepareBuild } from '../../../tools/release/prepare-build.ts';
import { LATEST_RELEASE } from '../../../tools/release/releases.ts';
import { LaunchedCluster } from '../../framework/launched-cluster.ts';
import { connectToGateway } from '../../framework/patient-client.ts';

it(`the checkout continues a history of ${LATEST_RELEASE.version}, and doubts what that release adds later`, async () => {
  const earlier = prepareBuild(LATEST_RELEASE.commit).servers;
  await using cluster = await LaunchedCluster.start();
  const [port] = await freePorts(1);
  const { child } = await cluster.addGateway({}, port, earlier);
  onTestFinished(() => child.signal('SIGKILL'));
  await using old = await connectToGateway(httpUrl(port), { token: cluster.rootKey });
  await using current = await connectToGateway(cluster.gatewayUrl, { token: cluster.rootKey });
  await old.keyspaces.create('older');
  const files: Record<string, string> = {
    '0.sql': "-- based-on: t none\nCREATE KEYSPACE t; INSERT INTO t (_key, n) VALUES ('a', 0)",
  };
  for (const [i, db] of [old, old, current, current, old].entries()) {
    files[`${i + 1}.sql`] = `UPDATE t SET n = n * 10 + ${i + 1} WHERE TRUE`;
    await migrate(db, files);
  }
  files['6.sql'] = 'UPDATE t SET n = n * 10 + 6 WHERE TRUE';
  await expect(migrate(current, files)).rejects.toThrow('in doubt');
  await resolveMigrations(current, files, { applied: [0, 1, 2, 3, 4, 5], pending: [6] });
  await migrate(current, files);
  const stray = { 'records-keyspace.txt': 'stray', '1.sql': files['1.sql'] };
  await expect(migrate(current, stray)).rejects.toThrow('in doubt');
  expect(await old.query('SELECT n FROM t')).toEqual([{ n: 123_456 }]);
});
