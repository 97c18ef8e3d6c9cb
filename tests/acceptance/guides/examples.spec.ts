import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { startTestCluster, type TestCluster } from '@holdfast/testing';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { startApi } from '../../../examples/nest-api/app.ts';

const EXAMPLES = join(import.meta.dirname, '..', '..', '..', 'examples');

let cluster: TestCluster;
let gateway: string;
beforeAll(async () => {
  cluster = await startTestCluster();
  gateway = await cluster.listen();
});
afterAll(() => cluster.close());

it('nest-api: two processes share a cache and a rate limit, also after the failure of a node', async () => {
  process.env['HOLDFAST_URL'] = gateway;
  process.env['HOLDFAST_TOKEN'] = 'any';
  const apps = [await startApi(0), await startApi(0)];
  onTestFinished(() => Promise.all(apps.map((app) => app.close())).then(() => undefined));
  const urls = await Promise.all(apps.map((app) => app.getUrl()));
  const report = async (at: number) => fetch(`${urls[at]}/reports/2026`);
  const first: unknown = await (await report(0)).json();
  expect(await (await report(1)).json()).toEqual(first);
  cluster.fail('leader-dies');
  expect(await (await report(0)).json()).toEqual(first);
  const statuses: number[] = [];
  // More than the limit, because it is replenished in the meantime.
  for (let i = 0; i < 30; i++) statuses.push((await report(i % 2)).status);
  expect([statuses[0], statuses.at(-1)]).toEqual([200, 429]);
});

/** Starts an example in a process that ends with the test, and returns the URL that it prints. */
async function serve(example: string): Promise<string> {
  const env = { ...process.env, HOLDFAST_URL: gateway, HOLDFAST_TOKEN: 'any', PORT: '0' };
  const flags = ['--conditions=holdfast-source', '--disable-warning=ExperimentalWarning'];
  const server = spawn(process.execPath, [...flags, join(EXAMPLES, example, 'server.js')], {
    env,
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  onTestFinished(() => void server.kill('SIGKILL'));
  const [url] = (await once(createInterface(server.stdout), 'line')) as [string];
  return url;
}

it('watch-page: shows the present notes and every change', async () => {
  const notes = cluster.connect().keyspace('default');
  await notes.set('board/lunch', 'noon');
  const url = await serve('watch-page');
  expect(await (await fetch(url)).text()).toContain('<h1>Board</h1>');
  const { body } = await fetch(`${url}/changes`);
  const seen = body?.pipeThrough(new TextDecoderStream()).getReader();
  expect((await seen?.read())?.value).toBe('data: {"name":"lunch","value":"\\"noon\\""}\n\n');
  await notes.set('board/lunch', 'one');
  expect((await seen?.read())?.value).toContain('one');
  await seen?.cancel();
});

it('shopping-cart: two processes share the session of a visitor, and the prices', async () => {
  const [first, second] = await Promise.all([serve('shopping-cart'), serve('shopping-cart')]);
  expect((await fetch(`${first}/cart/tea`, { method: 'POST' })).status).toBe(404);
  expect((await fetch(`${first}/prices/tea?cents=250`, { method: 'PUT' })).status).toBe(204);
  const added = await fetch(`${second}/cart/tea`, { method: 'POST' });
  expect(await added.json()).toEqual({ items: ['tea'], cents: 250 });
  const cookie = (added.headers.get('set-cookie') ?? '').replace(/;.*/s, '');
  cluster.fail('leader-dies');
  const again = await fetch(`${first}/cart/tea`, { method: 'POST', headers: { cookie } });
  expect(await again.json()).toEqual({ items: ['tea', 'tea'], cents: 500 });
});
