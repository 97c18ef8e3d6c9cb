/**
 * A young heap collects garbage far too often for a server: frames and entries live outside of it, and with the
 * small initial limit each few megabytes of them start a full collection (ADR 0064).
 * With `--expose-gc`, the background threads release their garbage between jobs.
 */
export const RUNTIME_FLAGS: readonly string[] = [
  '--disable-warning=ExperimentalWarning',
  '--expose-gc',
  '--initial-old-space-size=512',
];

/** Replaces this process by one that runs `file` with {@link RUNTIME_FLAGS}, which can only be set at a start. */
export function replaceProcess(file: string): never {
  process.execve?.(process.execPath, [process.execPath, ...RUNTIME_FLAGS, file], process.env);
  throw new Error('this platform cannot replace a process');
}
