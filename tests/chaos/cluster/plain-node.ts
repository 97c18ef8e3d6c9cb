/**
 * A data node without its framework: the store over real files and sockets, with the settings of the data node's
 * variables. It exists for what the app does not offer: small memtables, segments and logs, so that a minute of
 * load sees flushes, compactions, dropped segments and snapshots; and planted bugs.
 */
import { createServer } from 'node:http';
import { DirectClient } from '@holdfast/client/direct';
import { runWhile } from '@holdfast/coordination';
import { EncryptedDirectory, loadMasterKeys, readKeySource } from '@holdfast/encryption';
import { nodeId, Prng } from '@holdfast/io';
import { FileDisk, SystemClock, systemRandomSeed, TcpNetwork } from '@holdfast/io-node';
import { nodeCodecs, storageKernels } from '@holdfast/lsm-node';
import { DATA_LAYOUT, Node, type NodeSettings } from '@holdfast/store';
import { STORE_SETTINGS_VARIABLE } from './store-settings.ts';

function setting(name: string): string {
  const value = process.env[name];
  if (value === undefined) throw new Error(`${name} is missing`);
  return value;
}

function end(reason: string, error: unknown): never {
  const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
  console.error(`${reason}: ${text}`);
  process.exit(1);
}

process.on('uncaughtException', (error) => end('unexpected error', error));
process.on('unhandledRejection', (error) => end('unhandled rejection', error));

try {
  const members = setting('HOLDFAST_MEMBERS')
    .split(',')
    .map((member) => member.split('='))
    .map(([id, address = '']) => ({ id: nodeId(Number(id)), address }));
  const [disk, clock, directory] = [new FileDisk(), new SystemClock(), setting('HOLDFAST_DATA_DIRECTORY')];
  const keys = await loadMasterKeys(readKeySource(process.env));
  const node = await Node.open({
    disk:
      keys === undefined
        ? disk
        : new EncryptedDirectory({ ...DATA_LAYOUT, disk, keys, clock, directory, bytesPerSecond: 0 }),
    network: new TcpNetwork(),
    clock,
    random: new Prng(systemRandomSeed()),
    kernels: storageKernels,
    directory,
    clusterId: setting('HOLDFAST_CLUSTER_ID'),
    nodeId: nodeId(Number(setting('HOLDFAST_NODE_ID'))),
    address: setting('HOLDFAST_ADDRESS'),
    members,
    tree: { options: { codecs: nodeCodecs } },
    settings: JSON.parse(setting(STORE_SETTINGS_VARIABLE)) as Partial<NodeSettings>,
    observer: { fatal: (error) => end('the node can not go on', error) },
    agent: 'holdfast-plain-node',
  });
  await node.listen();
  // As in the app, the leader of `meta` ends leases and runs producers.
  const connect = (): DirectClient =>
    new DirectClient({
      network: new TcpNetwork(),
      clock,
      random: new Prng(systemRandomSeed()),
      kernels: storageKernels,
      seeds: [node.address],
      clusterId: setting('HOLDFAST_CLUSTER_ID'),
    });
  runWhile(
    clock,
    () => node.reapsLeases,
    connect,
    (client) => client.reapLeases(),
  );
  runWhile(
    clock,
    () => node.reapsHolds,
    connect,
    (client) => client.reapHolds(),
  );
  runWhile(
    clock,
    () => node.runsProducers,
    connect,
    (client) => client.runProducers(),
  );
  const status = createServer((_, response) => response.end(JSON.stringify(node.status())));
  status.listen(Number(setting('HOLDFAST_HTTP_PORT')), '127.0.0.1');
  process.once('SIGTERM', () => {
    node.stop().then(
      () => process.exit(0),
      (error: unknown) => end('could not stop', error),
    );
  });
} catch (error) {
  end('could not start', error);
}
