/**
 * A young heap collects garbage far too often for a server: frames and entries live outside of it, and with the
 * small initial limit each few megabytes of them start a full collection (`docs/benchmarks/data-path.md`).
 */
export const RUNTIME_FLAGS: readonly string[] = [
  '--disable-warning=ExperimentalWarning',
  '--initial-old-space-size=512',
  '--max-semi-space-size=64',
];
