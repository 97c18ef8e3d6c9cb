import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Client } from '@holdfast/client';
import { expect, it, onTestFinished } from 'vitest';
import { ROOT, clusterOfFile } from '../../framework/launched-cluster.ts';
import { connectToNodes } from '../../framework/patient-client.ts';
import { PYTHON, PYTHON_VARIABLES, pythonSkipReason } from '../../framework/python.ts';

const openCluster = clusterOfFile();

const CALLERS = 64;
const AGENTS = 4;
/** Tickets that are opened before the leader is killed, and as many afterwards. */
const OPENED_MIN = 40;
const EXAMPLE = join(ROOT, 'examples', 'tickets');

interface Ticket {
  readonly agent: string;
  readonly status: string;
}

/** The most open tickets that any agent has had at any revision after `from`, and the keys that were written. */
async function replay(db: Client, from: number): Promise<readonly [number, ReadonlySet<string>]> {
  const keys = db.keyspace<Ticket>('tickets');
  await keys.set('end', { agent: '', status: 'closed' });
  const tickets = new Map<string, Ticket>();
  let most = 0;
  for await (const event of keys.watch({ from })) {
    if (event.type !== 'put') continue;
    if (event.key === 'end') break;
    const { agent } = event.value;
    tickets.set(event.key ?? '', event.value);
    most = Math.max(
      most,
      [...tickets.values()].filter((one) => one.agent === agent && one.status === 'open').length,
    );
  }
  return [most, new Set(tickets.keys())];
}

it.for([
  ['TypeScript', process.execPath, ['--conditions=holdfast-source', join(EXAMPLE, 'server.ts')]],
  ['Python', PYTHON, [join(EXAMPLE, 'server.py')]],
] as const)(
  'tickets in %s: no agent has more than five open ones, with 64 callers and a killed leader',
  async ([language, program, args], { skip }) => {
    const skipReason = language === 'Python' ? pythonSkipReason() : undefined;
    skip(skipReason !== undefined, skipReason);
    const cluster = await openCluster();
    await using db = await connectToNodes(cluster.nodesUrl);
    if ((await db.keyspaces.describe('tickets')) !== undefined) await db.keyspaces.delete('tickets');
    const serve = async (): Promise<string> => {
      const access = { HOLDFAST_URL: cluster.gatewayUrl, HOLDFAST_TOKEN: cluster.rootKey, PORT: '0' };
      const env = { ...process.env, ...PYTHON_VARIABLES, ...access };
      const server = spawn(program, args, { env, stdio: ['ignore', 'pipe', 'ignore'] });
      onTestFinished(() => void server.kill('SIGKILL'));
      for await (const url of createInterface(server.stdout)) return url;
      throw new Error('the service has ended before it listened');
    };
    const urls = [await serve(), await serve()];
    await db.cluster.split('tickets', 'm');
    const history = Array.from(
      { length: 2000 },
      (_, i) => [`old-${i}`, { agent: `agent-${i % 100}`, status: 'closed' }] as const,
    );
    await db.keyspace('tickets').setMany(history);
    const { revision: from } = await db.keyspace('tickets').set('start', {});

    const statuses = new Map<string, number>();
    const progress = { opened: 0, target: Number.POSITIVE_INFINITY, halfway: Promise.withResolvers<void>() };
    const call = async (caller: number): Promise<void> => {
      const send = async (method: string, path: string): Promise<number> => {
        const response = await fetch(`${urls[caller % 2]}/tickets/${path}`, { method });
        await response.arrayBuffer();
        return response.status;
      };
      let held: string | undefined;
      for (let round = 0; progress.opened < progress.target; round++) {
        const id = `${'az'[round % 2]}-${caller}-${round}`;
        const status = await send('PUT', `${id}?agent=agent-${(caller + round) % AGENTS}`);
        statuses.set(id, status);
        if (status === 204 && ++progress.opened === OPENED_MIN) progress.halfway.resolve();
        if (held !== undefined) while ((await send('POST', `${held}/close`)) >= 500);
        // After an error, the ticket may be open.
        held = status === 409 ? undefined : id;
      }
    };
    const calls = Promise.all(Array.from({ length: CALLERS }, (_, caller) => call(caller)));
    await Promise.race([progress.halfway.promise, calls]);
    const { id = 0 } = (await db.keyspaces.describe('tickets')) ?? {};
    const leader = await cluster.findLeader(
      db.cluster.ranges().findLast(({ start }) => start.keyspace <= id)?.id ?? 0,
    );
    await cluster.end(leader, 'SIGKILL');
    progress.target = progress.opened + OPENED_MIN;
    await calls;
    await cluster.restart(leader);

    const [most, written] = await replay(db, from);
    const withStatus = (wanted: number): string[] =>
      [...statuses].flatMap(([key, status]) => (status === wanted ? key : []));
    expect(most).toBe(5);
    expect(withStatus(409)).not.toEqual([]);
    expect(withStatus(409).filter((key) => written.has(key))).toEqual([]);
    expect(withStatus(204).filter((key) => !written.has(key))).toEqual([]);
  },
);
