/**
 * A young heap collects garbage far too often for a server: frames and entries live outside of it, and with the
 * small initial limit each few megabytes of them start a full collection (ADR 0064).
 * With `--expose-gc`, the background threads release their garbage between jobs.
 */
const RUNTIME_FLAGS: readonly string[] = [
  '--disable-warning=ExperimentalWarning',
  '--expose-gc',
  '--initial-old-space-size=512',
];

/**
 * A smaller young generation keeps a node near `HOLDFAST_MEMORY` while tables are loaded. The steps of a large transaction survive a
 * collection, so with pretenuring, V8 would create those of all later transactions in the old generation. Both flags slow a gateway.
 */
const DATA_NODE_FLAGS: readonly string[] = ['--max-semi-space-size=16', '--no-allocation-site-pretenuring'];
/** The entry points of a process that is only a data node. */
const DATA_NODE = /\b(?:data-node|pod)(?:\.js|.dist.main\.js)$/;

/** The flags of Node.js for the server in `file`. */
export function chooseRuntimeFlags(file: string): readonly string[] {
  return DATA_NODE.test(file) ? [...RUNTIME_FLAGS, ...DATA_NODE_FLAGS] : RUNTIME_FLAGS;
}

/** Replaces this process by one that runs `file` with its flags, which can only be set at a start. */
export function replaceProcess(file: string): never {
  process.execve?.(process.execPath, [process.execPath, ...chooseRuntimeFlags(file), file], process.env);
  throw new Error('this platform cannot replace a process');
}
