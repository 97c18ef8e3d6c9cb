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

/** The entry points of a process that is only a data node. */
const DATA_NODE = /\b(?:data-node|pod)(?:\.js|.dist.main\.js)$/;

/**
 * The flags of Node.js for the server in `file`. A data node has a smaller young generation, which keeps it within `HOLDFAST_MEMORY`
 * while tables are loaded. A gateway would need a seventh more processor time with it.
 */
export function chooseRuntimeFlags(file: string): readonly string[] {
  return DATA_NODE.test(file) ? [...RUNTIME_FLAGS, '--max-semi-space-size=16'] : RUNTIME_FLAGS;
}

/** Replaces this process by one that runs `file` with its flags, which can only be set at a start. */
export function replaceProcess(file: string): never {
  process.execve?.(process.execPath, [process.execPath, ...chooseRuntimeFlags(file), file], process.env);
  throw new Error('this platform cannot replace a process');
}
