import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { ROOT, sharedProcess, WAIT_MS_MAX } from '../../framework/launched-cluster.ts';
import { isInstalled } from '../../framework/is-installed.ts';
import { findExamples, iterateBlocks } from '../../framework/page-examples.ts';
import { expectOutput } from '../../framework/page-output.ts';
import { startPostgres } from '../../framework/queue-servers.ts';

const PAGE = join(ROOT, 'docs', 'coming-from', 'postgresql.md');
const run = promisify(execFile);

it('the commands of the page move the tables of a real PostgreSQL', async ({ skip }) => {
  skip(!isInstalled('psql'), 'psql is not installed');
  const server = await startPostgres();
  if ('missing' in server) return skip(server.missing);
  onTestFinished(() => server.stop());
  const cwd = mkdtempSync(join(tmpdir(), 'holdfast-postgresql-'));
  onTestFinished(async () => {
    await run('psql', [server.url, '-c', 'DROP TABLE IF EXISTS customers, order_lines']);
    rmSync(cwd, { recursive: true, force: true });
  });
  const program = `#!/bin/sh\nexec '${process.execPath}' '${join(ROOT, 'apps/cli/bin/holdfast.js')}' "$@"\n`;
  writeFileSync(join(cwd, 'holdfast'), program, { mode: 0o755 });
  const cluster = await sharedProcess();
  const { hostname, port, username, password, pathname } = new URL(server.url);
  const env = {
    PATH: `${cwd}:${process.env['PATH']}`,
    HOME: cwd,
    HOLDFAST_URL: cluster.gatewayUrl,
    HOLDFAST_TOKEN: cluster.rootKey,
    PGHOST: hostname,
    PGPORT: port,
    PGUSER: username,
    PGPASSWORD: password,
    PGDATABASE: pathname.slice(1),
    // Its offset has minutes.
    PGTZ: 'Asia/Kolkata',
  };
  const page = readFileSync(PAGE, 'utf8');
  const examples = findExamples(page, 'bash');
  expect(examples.length).toBe(iterateBlocks(page, 'bash'));
  for (const example of examples) {
    const { stdout, stderr } = await run('bash', ['-euo', 'pipefail', '-c', example.code], {
      cwd,
      env,
      timeout: WAIT_MS_MAX,
    });
    expectOutput([PAGE], example, stdout, stderr);
  }
});
