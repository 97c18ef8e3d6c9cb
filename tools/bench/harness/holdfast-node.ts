/**
 * One data node without NestJS: a process around the store's `Node`, with real files and sockets. What the framework
 * costs is the difference between this and the data node application.
 *
 * `node --conditions=holdfast-source holdfast-node.ts <node id> <directory> <address>,<address>,… [<retention, ms> [<memory, bytes>]]`
 *
 * Node `i` listens on the `i`-th address. Answers `status` messages of the parent process; SIGTERM stops it in order.
 */
import { nodeId, Prng } from '@holdfast/io';
import {
  FileDisk,
  LogWriter,
  machineLoad,
  SystemClock,
  systemRandomSeed,
  TcpNetwork,
} from '@holdfast/io-node';
import { nodeCodecs, storageKernels, WorkerCompactor } from '@holdfast/lsm-node';
import { optionsForMemory } from '@holdfast/lsm';
import { Node } from '@holdfast/store';
import { isProfileRequest, Profiling } from './profiling.ts';
import { CLUSTER_ID } from './systems/cluster-id.ts';

const [id, directory, addresses, retentionMs = '', memoryBytes] = process.argv.slice(2);
if (id === undefined || directory === undefined || addresses === undefined) {
  throw new Error('usage: holdfast-node.ts <node id> <directory> <addresses>');
}
const members = addresses.split(',').map((address, i) => ({ id: nodeId(i + 1), address }));
const self = members[Number(id) - 1];
if (self === undefined) throw new Error(`no address for node ${id}`);

const memory = memoryBytes === undefined ? {} : optionsForMemory(Number(memoryBytes));
const clock = new SystemClock();
const node = await Node.open({
  disk: new FileDisk(new LogWriter()),
  network: new TcpNetwork(),
  clock,
  // As in the data node application: flushes and merges on threads of their own.
  tree: { compactor: new WorkerCompactor(), clock, options: { codecs: nodeCodecs, ...memory } },
  random: new Prng(systemRandomSeed()),
  kernels: storageKernels,
  directory,
  clusterId: CLUSTER_ID,
  nodeId: self.id,
  address: self.address,
  members,
  load: machineLoad(),
  ...(retentionMs === '' ? {} : { settings: { retentionMs: Number(retentionMs) } }),
  observer: {
    fatal(error) {
      console.error(error);
      process.exit(1);
    },
  },
});
await node.listen();

const profiling = new Profiling();
process.on('message', (message) => {
  if (message === 'status') process.send?.({ type: 'status', status: node.status() });
  else if (isProfileRequest(message)) void profiling.handle(message);
});
process.on('disconnect', () => process.exit(0));
process.on('SIGTERM', () => {
  void node.stop(1000).then(() => process.exit(0));
});
