import { BlockingWriter, FileDisk, LogWriter, SystemClock } from '@holdfast/io-node';
import { Tree, type TreeOpenOptions, type TreeOptions } from '@holdfast/lsm';
import { nodeCodecs } from './codecs.ts';
import { storageKernels } from './storage-kernels.ts';
import { WorkerCompactor } from './worker-compactor.ts';

export interface OpenTreeOptions {
  readonly options?: TreeOptions;
  /** Keep a write-ahead log, so that `Tree.write` is durable by itself. Default false. */
  readonly wal?: boolean;
  /**
   * Which thread syncs the log. `thread` (default): a separate one, which takes tens of milliseconds to start. `pool`:
   * the threads of libuv, for trees that are opened and closed often. `caller`: the calling thread, which blocks. That
   * halves the time of a single awaited write, for programs that have nothing else to do meanwhile.
   */
  readonly logWrites?: 'thread' | 'pool' | 'caller';
  /** Where merges run. Default: a {@link WorkerCompactor} of this tree. */
  readonly compactor?: TreeOpenOptions['compactor'];
  readonly onEvent?: TreeOpenOptions['onEvent'];
}

/** A tree with its own threads. */
export interface OpenedTree {
  readonly tree: Tree;
  /** Closes the tree, then its threads. Without a WAL, call `flush` first. */
  close(): Promise<void>;
}

/**
 * Opens the tree in a directory with all parts for Node.js: files, the fastest kernels, all codecs, compaction on
 * threads, and with a WAL a thread for the log.
 *
 * @throws what `Tree.open` throws.
 */
export async function openTree(directory: string, open: OpenTreeOptions = {}): Promise<OpenedTree> {
  const { options, wal = false, logWrites = 'thread', onEvent } = open;
  const logWriter = wal && logWrites === 'thread' ? new LogWriter() : undefined;
  const own = open.compactor === undefined ? new WorkerCompactor() : undefined;
  const closeThreads = async (): Promise<void> => {
    await own?.close();
    await logWriter?.close();
  };
  try {
    const compactor = open.compactor ?? own;
    const tree = await Tree.open({
      disk: new FileDisk(logWrites === 'caller' ? new BlockingWriter() : logWriter),
      directory,
      kernels: storageKernels,
      clock: new SystemClock(),
      options: { codecs: nodeCodecs, ...options },
      wal,
      ...(compactor === undefined ? {} : { compactor }),
      ...(onEvent === undefined ? {} : { onEvent }),
    });
    return {
      tree,
      async close() {
        await tree.close();
        await closeThreads();
      },
    };
  } catch (error) {
    await closeThreads();
    throw error;
  }
}
