import { execFileSync } from 'node:child_process';
import { statfsSync } from 'node:fs';
import { cpus, loadavg, release, tmpdir, totalmem } from 'node:os';
import { findBinary } from './systems/find-binary.ts';

/** What the numbers were taken on. */
export interface Environment {
  readonly date: string;
  readonly cpu: string;
  readonly cores: number;
  readonly memoryGiB: number;
  readonly kernel: string;
  readonly node: string;
  readonly revision: string;
  readonly versions: Readonly<Record<string, string>>;
}

export function environment(): Environment {
  const processors = cpus();
  return {
    date: new Date().toISOString().slice(0, 10),
    cpu: processors[0]?.model ?? 'unknown',
    cores: processors.length,
    memoryGiB: Math.round(totalmem() / 2 ** 30),
    kernel: release(),
    node: process.version,
    revision: firstLine('git', ['-C', import.meta.dirname, 'describe', '--always', '--dirty']) ?? 'unknown',
    versions: Object.fromEntries(
      [
        ['etcd', firstLine(findBinary(['etcd'], 'ETCD_BIN'), ['--version'])],
        ['redis', firstLine(findBinary(['redis-server', 'valkey-server'], 'REDIS_BIN'), ['--version'])],
      ].filter((pair): pair is [string, string] => pair[1] !== undefined),
    ),
  };
}

function firstLine(command: string | undefined, args: readonly string[]): string | undefined {
  if (command === undefined) return undefined;
  try {
    return execFileSync(command, args, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'ignore'] }).split(
      '\n',
    )[0];
  } catch {
    return undefined;
  }
}

/** By the magic numbers of `statfs`. */
const FILE_SYSTEMS: Readonly<Record<number, string>> = {
  0xef53: 'ext4',
  0x01021994: 'tmpfs (memory: syncs cost nothing here)',
  0x794c7630: 'overlayfs',
  0x58465342: 'xfs',
};

/** The same in one line, with the file system of the data and the present load. */
export function describeMachine(directory = tmpdir()): string {
  const { cores, cpu, memoryGiB, kernel, node } = environment();
  const { type } = statfsSync(directory);
  const fileSystem = FILE_SYSTEMS[type] ?? `file system ${type.toString(16)}`;
  return `${cores} cores (${cpu.trim()}), ${memoryGiB} GiB, Linux ${kernel}, ${fileSystem}, Node.js ${node}, load average ${loadavg()[0].toFixed(2)}`;
}
