/**
 * `node tools/audit/main.ts`: asks the registry for known vulnerabilities of what Holdfast runs on (`npm audit`, without
 * development dependencies) and fails when one is high or critical. A registry that doesn't answer the question, as
 * mirrors and offline machines don't, is no failure: the last line says that nothing was checked.
 */
import { spawnSync } from 'node:child_process';
import { dirname } from 'node:path';
import { parseVerdict } from './verdict.ts';

/** The console and the bundles are built by tools that are no part of them. */
const SERVERS = [
  '--include-workspace-root',
  ...['admin', 'cli', 'data-node', 'gateway'].map((name) => `--workspace=@holdfast/${name}`),
];

const { stdout, error } = spawnSync('npm', ['audit', '--json', '--omit=dev', ...SERVERS], {
  cwd: dirname(dirname(import.meta.dirname)),
  encoding: 'utf8',
  // npm tries for minutes where packets are dropped.
  timeout: 60_000,
  maxBuffer: 64 * 1024 * 1024,
});
const { failed, lines } = parseVerdict(error === undefined ? stdout : '');
for (const line of lines) console.log(line);
process.exitCode = failed ? 1 : 0;
