import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { until } from '@holdfast/launcher';
import { expect, it, onTestFinished } from 'vitest';
import { BUNDLES, ROOT, LaunchedCluster, WAIT_MS_MAX } from '../../framework/launched-cluster.ts';
import { command, type Ended } from '../../framework/command.ts';

const RUNBOOK = readFileSync(join(ROOT, 'docs/operations/runbooks/replica-stopped.md'), 'utf8');
const [DIAGNOSIS, SKIP] = Array.from(RUNBOOK.matchAll(/```sh\s+holdfast (.+)/g), ([, line]) => line);

/** In the state machine, where every version of a key is added to the batch of its command. */
const WRITE = /this\.entries\.changed\(\w+, (\w+), [\w, ]+\);/;
const PLANTED = `$& if ($1 !== undefined && Buffer.from($1).includes('poison')) throw new Error('planted');`;

/** A copy of the bundles with the bug. It is beside them, so that it finds the same packages. */
function plantException(): string {
  const build = mkdtempSync(`${BUNDLES}-planted-`);
  onTestFinished(() => rmSync(build, { recursive: true, force: true }));
  cpSync(BUNDLES, build, { recursive: true });
  const files = readdirSync(join(build, 'dist')).filter((name) => name.endsWith('.js'));
  const planted = files.filter((name) => {
    const path = join(build, 'dist', name);
    const source = readFileSync(path, 'utf8');
    if (WRITE.test(source)) writeFileSync(path, source.replace(WRITE, PLANTED));
    return WRITE.test(source);
  });
  expect(planted).not.toEqual([]);
  return build;
}

it('a cluster serves its other ranges while one has stopped, and the runbook restores that one', async () => {
  await using cluster = await LaunchedCluster.start({ build: plantException() });
  const { http, nodes } = cluster;
  const holdfast = (line: string): Promise<Ended> =>
    command(line.split(' '), {
      HOLDFAST_URL: cluster.gatewayUrl,
      HOLDFAST_ADMIN: cluster.adminUrl,
      HOLDFAST_TOKEN: cluster.rootKey,
    });
  const read = (key: string): Promise<string> =>
    until(`${key} is readable`, WAIT_MS_MAX, async () => {
      const { status, body } = await http.get(key);
      return status === 200 && body.toString();
    });
  /** Resolves when all nodes report the same entry. */
  const diagnose = (): Promise<{ range: string; entry: string }> =>
    until('the doctor names the entry', WAIT_MS_MAX, async () => {
      const { code, out } = await holdfast(DIAGNOSIS);
      const found = [
        ...out.matchAll(/^BAD +Range (\d+) has stopped at entry (\d+) on node \d \(planted\)\. /gm),
      ];
      return code === 1 && found.length === nodes.length && { range: found[0][1], entry: found[0][2] };
    });
  const skip = ({ range, entry }: { range: string; entry: string }): Promise<Ended> =>
    holdfast(
      SKIP.replace('RANGE', range).replace('ENTRY', entry).replace('holdfast://NODES', cluster.nodesUrl),
    );

  for (const key of ['a', 'z']) expect((await http.put(key, 'acknowledged')).status).toBe(200);
  expect((await http.put('z', 'poison')).problem).toMatchObject({
    code: 'HF_INTERNAL',
    outcome: 'unknown',
  });
  const stopped = await diagnose();
  const named = `range ${stopped.range} has stopped at entry ${stopped.entry}`;
  await until('requests get the error', WAIT_MS_MAX, async () => {
    const { status, problem } = await http.get('z');
    expect(status).not.toBe(200);
    return status === 503 && problem?.code === 'HF_RANGE_STOPPED' && problem.detail?.includes(named) === true;
  });
  expect((await http.put('a', 'meanwhile')).status).toBe(200);
  const metrics = await (await fetch(`http://${cluster.metricsTargets.node[0]}/metrics`)).text();
  expect(metrics).toContain(
    `holdfast_raft_replica_stopped_entry{range="${stopped.range}"} ${stopped.entry}\n`,
  );
  expect(cluster.log).not.toContain('| ended: ');

  for (const name of nodes) await cluster.end(name, 'SIGKILL');
  await expect(cluster.restart(...nodes)).rejects.toThrow(
    `range ${stopped.range} cannot apply entry ${stopped.entry} of its log (planted)`,
  );
  expect(await read('a')).toBe('meanwhile');

  expect(await skip(stopped)).toMatchObject({
    code: 0,
    out: expect.stringContaining('on nodes 1, 2, 3') as string,
  });
  expect(await read('z')).toBe('acknowledged');
  expect((await http.put('z', 'later')).status).toBe(200);

  // With `meta`, the doctor and the command must do without the records of the cluster.
  expect(await holdfast('keyspace create poison')).toMatchObject({ code: 5 });
  const meta = await diagnose();
  expect(meta.range).toBe('1');
  expect(await read('z')).toBe('later');
  expect(await skip(meta)).toMatchObject({ code: 0 });
  await until('meta is back', WAIT_MS_MAX, async () => (await holdfast('keyspace create other')).code === 0);

  // The first step of the runbook: one node with a corrected release applies the entry, and repairs the others.
  await http.put('z', 'poison');
  await diagnose();
  await cluster.replace(nodes[0], BUNDLES);
  expect(await read('z')).toBe('poison');
  await until('the doctor finds nothing', WAIT_MS_MAX, async () => (await holdfast(DIAGNOSIS)).code === 0);
});
