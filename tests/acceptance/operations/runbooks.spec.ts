import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { until } from '@holdfast/launcher';
import { expect, it } from 'vitest';
import { WAIT_MS_MAX, ROOT, LaunchedCluster } from '../../framework/launched-cluster.ts';
import { command, type Ended } from '../../framework/command.ts';
import { run } from '../../framework/page-session.ts';

const PAGES = join(ROOT, 'docs', 'operations');
const runbooks = readdirSync(join(PAGES, 'runbooks')).map((name) => join('runbooks', name));
const text = ['observe.md', ...runbooks].map((page) => readFileSync(join(PAGES, page), 'utf8')).join('\n');

/** The commands of the pages in the order of the test, and what each prints. `ID` is a failed drill, or an API key. */
const COMMANDS: Readonly<Record<string, RegExp>> = {
  'curl http://NODE:7721/healthz': /"status":"ok"/,
  'curl http://NODE:7721/readyz': /"status":"ready"/,
  'curl http://NODE:7721/status': /"peers"/,
  'curl http://GATEWAY:7700/readyz': /"ready"/,
  'holdfast cluster members': /^3 +voter +yes/m,
  'holdfast status --admin http://ADMIN:7800': /^3 +serving +yes/m,
  'holdfast range explain KEYSPACE KEY': /^RANGE +FROM/,
  'holdfast job list': /backup-drill .*failed/,
  'holdfast job show ID': /"error":/,
  'holdfast job schedule list': /NAME/,
  'holdfast job start backup': /backup .*done/,
  'holdfast job start backup-drill': /backup-drill .*done/,
  'holdfast job retry ID': /backup-drill .*done/,
  'holdfast job start integrity-scan': /integrity-scan .*done/,
  // Only now, because it reports the drill that had failed.
  'holdfast doctor': /^ok /m,
  'holdfast keyspace status NAME': /^3 /m,
  'holdfast keyspace delete NAME': /carts/,
  'holdfast audit list -n 200': /keyspace\.delete +applied/,
  'holdfast audit settings --retention-days 90': /retention: 90 days/,
  'holdfast webhook set QUEUE URL': /whsec_/,
  'holdfast webhook pause QUEUE': /^$/,
  'holdfast webhook list': /QUEUE.*paused/,
  'holdfast webhook rotate QUEUE': /whsec_/,
  'holdfast webhook resume QUEUE': /^$/,
  'holdfast webhook resume QUEUE --owner-key ID': /^$/,
  'holdfast queue stats QUEUE': /dead/i,
  'holdfast queue messages QUEUE --state delayed --json': /^(\[\])?\s*$/,
  'holdfast queue redrive QUEUE --all': /^$/,
  'holdfast schedule list': /NAME/,
  'holdfast feed put FEED --queue QUEUE': /FEED/,
  'holdfast feed restart FEED --include-existing': /FEED/,
  'holdfast feed restart FEED --owner-key ID': /FEED/,
  'holdfast compact': /compaction .*done/,
};

it('every command of the pages for a cluster is in the list', () => {
  const written = Array.from(text.matchAll(/`((?:holdfast|curl) [^`]+)`/g), ([, line]) => line);
  expect(new Set(written)).toEqual(new Set(Object.keys(COMMANDS)));
});

it('the commands show and do what the pages say', async () => {
  await using cluster = await LaunchedCluster.start();
  const holdfast = (...args: readonly string[]): Promise<Ended> =>
    command(args, {
      HOLDFAST_URL: cluster.gatewayUrl,
      HOLDFAST_ADMIN: cluster.adminUrl,
      HOLDFAST_TOKEN: cluster.rootKey,
    });
  expect(await holdfast('keyspace', 'create', 'carts', '--leaderless')).toMatchObject({ code: 0 });
  expect(await holdfast('queue', 'enqueue', 'mails', '{}')).toMatchObject({ code: 0 });
  // There is no backup yet.
  expect(await holdfast('job', 'start', 'backup-drill')).toMatchObject({ code: 1 });
  const [failed] = JSON.parse((await holdfast('job', 'list', '--state', 'failed', '--json')).out) as [
    { readonly id: string },
  ];
  const owner = JSON.parse(
    (await holdfast('api-key', 'create', '--tenant', 'ops', '--grant', 'admin:*', '--json')).out,
  );

  for (const [line, output] of Object.entries(COMMANDS)) {
    if (line.includes('feed restart')) {
      // Only a failed feed can be restarted, and a rollback makes it fail.
      const place = join(cluster.directory, 'rollback');
      await holdfast('backup', 'create', '--to', place);
      await holdfast('backup', 'restore', place, '--keyspace', 'default', '--rollback');
    }
    const [program, ...args] = line
      .replace('--owner-key ID', `--owner-key ${owner.id}`)
      .replace(/\bID\b/, failed.id)
      // In a terminal, the command would ask.
      .replace('delete NAME', 'delete NAME --yes')
      .replace('NAME', 'carts')
      .replace('KEYSPACE KEY', 'default hello')
      // The webhook must get no message.
      .replace('--queue QUEUE', '--queue events')
      // A queue exists from its first message on.
      .replace('stats QUEUE', 'stats mails')
      .replace('URL', 'https://hooks.example/in')
      .replace('NODE:7721', cluster.metricsTargets.node[0] ?? '')
      .replace('http://GATEWAY:7700', cluster.gatewayUrl)
      .replace('http://ADMIN:7800', cluster.adminUrl)
      .split(' ');
    const { code, out, err } =
      program === 'curl'
        ? { code: 0, out: (await run('curl', ['--fail', ...args])).stdout, err: '' }
        : await holdfast(...args);
    expect.soft(code, `${line}\n${out}${err}`).toBe(0);
    expect.soft(out, line).toMatch(output);
  }

  // observe.md: `kill -USR2`, and from the id in a response to its line in the log.
  const logged = (part: string): Promise<unknown> =>
    until(`the log has ${part}`, WAIT_MS_MAX, () => Promise.resolve(cluster.log.includes(part)));
  cluster.signal('gateway', 'SIGUSR2');
  await logged('"now":"debug"');
  const { headers } = await cluster.http.put('hello', 'world');
  await logged(`"request":"${String(headers['x-request-id'])}"`);
  cluster.signal('gateway', 'SIGUSR2');
  await logged('"now":"info"');

  // node-not-ready.md and range-without-leader.md: what a node without a majority reports.
  await Promise.all(['node-2', 'node-3'].map((name) => cluster.end(name, 'SIGKILL')));
  const report = await until('the node is not ready', WAIT_MS_MAX, async () => {
    const response = await fetch(`http://${cluster.metricsTargets.node[0]}/readyz`);
    const body = (await response.json()) as { readonly leaderless?: readonly number[] };
    return body.leaderless?.includes(1) === true && body;
  });
  expect(report).toMatchObject({
    state: 'serving',
    reason: expect.any(String),
    catchingUp: expect.any(Array),
  });
});
