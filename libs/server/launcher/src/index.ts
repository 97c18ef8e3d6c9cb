export { Child, type Command, describeEnding, type Ending, type Server } from './child.ts';
export {
  claimDataDirectory,
  developmentKeyPath,
  ensureWrappingKeyFile,
  readClusterId,
  readDevelopmentKey,
  readNodeTokens,
  resolveDataDirectory,
  SINGLE_DIRECTORY,
} from './data-directory.ts';
export { requireOk, DeadlineError, UnrecoverableError, pause, until } from './deadline.ts';
export { freeClusterPorts, freePorts } from './free-ports.ts';
export { findEntryPoint } from './installation.ts';
export {
  formatNodeAddress,
  FOUNDERS,
  HOST,
  httpUrl,
  nodeName,
  nodesUrl,
  type Ports,
  listProcesses,
  readPorts,
} from './layout.ts';
export { LocalCluster } from './local-cluster.ts';
export { readRunFile } from './run-file.ts';
