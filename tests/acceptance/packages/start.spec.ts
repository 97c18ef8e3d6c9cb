import { spawn, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { readRunFile, until } from '@holdfast/launcher';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { WAIT_MS_MAX, ROOT } from '../../framework/launched-cluster.ts';
import { CLUSTER, NpmStart, START } from '../../framework/npm-start.ts';
import { skipIf } from '../../framework/skip-if.ts';

let npm: NpmStart;
beforeAll(async () => {
  npm = await NpmStart.ready();
});
afterAll(() => npm[Symbol.asyncDispose]());

describe('npm start', () => {
  it('receives the signals sent to npm', async () => {
    const place = mkdtempSync(join(tmpdir(), 'holdfast-npm-'));
    const { scripts } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as {
      readonly scripts: { readonly start: string };
    };
    mkdirSync(join(place, 'tools'));
    writeFileSync(join(place, 'package.json'), JSON.stringify({ scripts: { start: scripts.start } }));
    writeFileSync(
      join(place, 'tools', 'bootstrap.mjs'),
      `process.on('SIGTERM', () => { console.log('told'); process.exit(0); });
       setInterval(() => undefined, 1000);
       console.log('runs');`,
    );
    const child = spawn('npm', ['start'], { cwd: place });
    let output = '';
    child.stdout.on('data', (chunk: Buffer) => {
      output += chunk.toString();
      if (output.includes('runs')) child.kill('SIGTERM');
    });
    await new Promise((resolve) => child.once('close', resolve));
    expect(output).toContain('told');
    rmSync(place, { recursive: true });
  });

  const hasCurl = spawnSync('curl', ['--version']).status === 0;

  it('prints three commands that work', skipIf(!hasCurl, 'needs curl'), async () => {
    const lines = npm.script.output.split('\n').filter((line) => line.startsWith('  curl '));
    expect(lines).toHaveLength(3);
    const answers: string[] = [];
    for (const line of lines) {
      const curl = spawn('sh', ['-c', `${line.trim()} -sS`]);
      let text = '';
      curl.stdout.on('data', (chunk: Buffer) => (text += chunk.toString()));
      await new Promise((resolve) => curl.once('close', resolve));
      answers.push(text);
    }
    expect(answers[0]).toContain('"revision":');
    expect(answers[1]).toContain('\r\n\r\nworld');
    expect(answers[2]).toContain('"nodes":[');
  });

  it('prints nothing before its summary', () => {
    expect(npm.script.output).toMatch(/^\nHoldfast is ready, /);
  });

  it('prints no more of the key than its beginning, and where it lies', () => {
    expect(npm.script.output).toContain(`key       ${npm.rootKey.slice(0, 11)}…`);
    expect(npm.script.output).toContain(join(npm.directory, 'development-key'));
    expect(npm.script.output).not.toContain(npm.rootKey);
  });

  it('serves the command line as well', async () => {
    const { gatewayUrl: gateway, adminUrl: admin } = npm;
    const holdfast = (...args: readonly string[]) => npm.run('apps/cli/bin/holdfast.js', ...args);
    npm.environment['HOLDFAST_TOKEN'] = npm.rootKey;
    expect((await holdfast('put', '../cli', 'a value', '-u', gateway)).output).toMatch(/^revision \d+\n$/);
    expect(await holdfast('get', '../cli', '-u', gateway)).toEqual({
      ending: 'exit code 0',
      output: 'a value',
    });
    expect(await holdfast('put', '../cli', 'x', '--if-absent', '-u', gateway)).toMatchObject({
      ending: 'exit code 1',
      output: expect.stringContaining('HF_PRECONDITION_FAILED'),
    });
    expect((await holdfast('status', '--admin', admin)).output).toContain('serving');
  });

  it('names the process that uses the ports when it is started twice, and starts nothing', async () => {
    const { ending, output } = await npm.run(START);
    expect(ending).toBe('exit code 1');
    expect(output).toContain(`port ${npm.environment['HOLDFAST_GATEWAY_PORT']} (gateway) is taken by pid `);
    expect(output).toContain(`npm start with pid ${npm.script.process.pid}`);
    expect(output).toContain('nothing was started');
  });

  it('reports a killed node, does not restart it by itself, and does so on request', async () => {
    const before = await npm.status();
    expect(before.nodes.map(({ state }) => state)).toEqual(['serving', 'serving', 'serving']);
    const kill = await npm.run(CLUSTER, 'kill', 'leader');
    const id = Number(/^killed node-(\d)/.exec(kill.output)?.[1]);
    expect(kill.output).toContain(`(pid ${before.nodes.find((node) => node.id === id)?.pid})`);
    await npm.script.says(`node-${id} ended: signal SIGKILL`);

    await until('the others lead every range', WAIT_MS_MAX, async () => {
      const { ranges } = await npm.view();
      return ranges.length > 0 && ranges.every(({ leader }) => leader !== 0 && leader !== id);
    });
    const after = await npm.status();
    expect(after.ranges.every(({ leader }) => leader !== null && leader !== id)).toBe(true);
    expect(after.nodes.find((node) => node.id === id)).toMatchObject({ state: 'down', pid: null });

    const back = await npm.run(CLUSTER, 'start', String(id));
    expect(back).toEqual({ ending: 'exit code 0', output: `node-${id} is ready\n` });
    expect((await npm.status()).nodes.find((node) => node.id === id)?.state).toBe('serving');
  });

  it('refuses a misspelled variable', async () => {
    npm.environment['HOLDFAST_TLS_CERT_FIL'] = 'cert.pem';
    const refused = await npm.run(START);
    delete npm.environment['HOLDFAST_TLS_CERT_FIL'];
    expect(refused.ending).toBe('exit code 1');
    expect(refused.output).toContain('did you mean HOLDFAST_TLS_CERT_FILE?');
  });

  it('refuses what makes no sense', async () => {
    expect((await npm.run(CLUSTER, 'kill')).output).toContain('usage');
    expect((await npm.run(CLUSTER, 'kill', '9')).output).toContain('no node 9');
    expect((await npm.run(CLUSTER, 'start', '1')).output).toContain('runs already');
  });

  it('leaves no process behind when it is killed itself, and finds its data again', async () => {
    const { supervisor, processes } = readRunFile(npm.directory)!;
    const pids = processes.map(({ pid }) => pid ?? 0);
    const clusterId = readFileSync(join(npm.directory, 'cluster-id'), 'utf8');
    expect(pids).toHaveLength(5);
    npm.script.process.kill('SIGKILL');
    await until('every process is gone', WAIT_MS_MAX, () => pids.every((pid) => !isAlive(pid)));
    // After a reboot, the recorded pid can belong to another process.
    const runFile = join(npm.directory, 'run.json');
    writeFileSync(runFile, readFileSync(runFile, 'utf8').replaceAll(String(supervisor), String(process.pid)));

    await npm.start().says('Holdfast is ready');
    expect(readFileSync(join(npm.directory, 'cluster-id'), 'utf8')).toBe(clusterId);
    const url = `${npm.gatewayUrl}/v1/keyspaces/default/keys/hello`;
    const headers = { authorization: `Bearer ${npm.rootKey}` };
    expect(await (await fetch(url, { headers })).text()).toBe('world');
    expect((await fetch(url)).status).toBe(401);
  });

  it('stops everything on Ctrl-C', async () => {
    const pids = (await npm.status()).nodes.map(({ pid }) => pid ?? 0);
    expect(await npm.interrupt()).toEqual({ code: 0, signal: null });
    expect(pids.filter((pid) => isAlive(pid))).toEqual([]);
  });
});

function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}
