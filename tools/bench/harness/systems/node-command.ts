/** Arguments of Node for a process of the benchmark that runs from its sources. */
export const NODE_ARGUMENTS: readonly string[] = [
  '--conditions=holdfast-source',
  '--disable-warning=ExperimentalWarning',
];
