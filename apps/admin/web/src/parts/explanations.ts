/** The meaning of each figure, and its normal values. */
export const EXPLANATIONS = {
  operations:
    'Reads and writes that the nodes have served, per second, without refused attempts. A scan counts once for each page, a batch once for each of its operations.',
  readLatency:
    'From the arrival of a read at a node to its answer, without the way through the gateway. A strong read asks a majority first. p99: 99 of 100 are faster.',
  writeLatency:
    'From the arrival of a write at a node to its answer: by then it is on the disks of a majority. Peaks often follow the log of the slowest disk that is needed.',
  http: 'From a request at a gateway to the end of its answer, without watches. Slower than the nodes: it includes the network and slow readers.',
  failures:
    'Requests over HTTP that failed by no fault of the caller. Not applied: can be repeated. Unknown: may have been applied; check with a read or the idempotency key.',
  sync: 'How long the log of a node takes until its entries are durable: waiting, writing and fsync. The 99th percentile; a good SSD stays below 5 ms.',
  cpu: 'Cores in use by the process of a node, all threads together. One thread answers requests: it is full at about 1, compaction comes on top.',
  memory: 'Memory of the process in RAM, with caches. It grows to its limits and then stays.',
  compaction:
    'Bytes that the nodes write to tables: from memory (flush), and by merging tables (compaction). Compaction gives space back and keeps reads fast.',
  stalled: 'Part of the time in which writes had to wait because flushes or compaction were behind.',
  watches: 'Watches that clients have open at the nodes.',
  data: 'What all ranges take on one node, as their leaders estimate it: every node of the range has a copy.',
  node: 'A process that stores replicas of ranges. A write needs a majority of the replicas of its range.',
  leads: 'Ranges that the node leads: it answers their strong reads and writes.',
  disk: 'Free space on the file system of the data. Writes are refused when it is full.',
  behind: 'Log entries that are committed and not applied on the slowest copy. A few are normal under load.',
  range:
    'A part of the key space, with a leader and replicas on several nodes. It can span several keyspaces.',
  load: 'The keyspaces that get the operations of the range, estimated from ten seconds of sampled keys.',
  replicas: 'The responding nodes that have a replica of the range.',
  size: 'About what the range takes on a node, with old versions and indexes.',
  heatmap:
    'Keys from top to bottom, time from left to right. Nodes sample the keys that they serve. Keys share rows; one that is as busy as a whole row has its own.',
} as const;

export type Explained = keyof typeof EXPLANATIONS;
