import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freeClusterPorts, LocalCluster } from '@holdfast/launcher';
import { ROOT } from './root.ts';

const READY_MS = 60_000;

/** Runs `measure` against a fresh cluster on free ports; `HOLDFAST_DATA_DIR` chooses the disk it writes to. @param root a built checkout */
export async function withCluster<T>(
  measure: (cluster: LocalCluster) => Promise<T>,
  root: string = ROOT,
): Promise<T> {
  const parent = process.env['HOLDFAST_DATA_DIR'];
  const directory = mkdtempSync(
    join(parent === undefined || parent === '' ? tmpdir() : parent, 'holdfast-measure-'),
  );
  const lines: string[] = [];
  const cluster = new LocalCluster({
    root,
    dataDirectory: directory,
    ports: await freeClusterPorts(),
    logLevel: 'warn',
    onLine: (name, line) => lines.push(`${name} | ${line}`),
  });
  try {
    await cluster.start(READY_MS);
    return await measure(cluster);
  } catch (error) {
    console.error(lines.slice(-50).join('\n'));
    throw error;
  } finally {
    await cluster.stop();
    rmSync(directory, { recursive: true, force: true });
  }
}
