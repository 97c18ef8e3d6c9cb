import { serveClient } from '@holdfast/gateway/serve-client';
import { startTestCluster } from '@holdfast/testing';
import { OpKind } from '@holdfast/wire';
import { describe, expect, it } from 'vitest';
import { FragilePath } from '../../framework/fragile-path.ts';
import { clusterOfFile } from '../../framework/launched-cluster.ts';
import { skipIf } from '../../framework/skip-if.ts';
import { type DenoClient, denoPrograms } from '../../../tools/deno/deno-programs.ts';

const openCluster = clusterOfFile();

const run = await denoPrograms();
const ADDITIONS = 600;

/** The number of parts of `programs/tour.js` for each client. */
const PARTS: readonly (readonly [DenoClient, number])[] = [
  ['deno', 15],
  ['node', 14],
];

describe('the client of Deno KV', skipIf(run === undefined, 'Deno cannot be installed from npm'), () => {
  const linesOf = async (...args: Parameters<NonNullable<typeof run>>): Promise<readonly string[]> => {
    const lines: string[] = [];
    for await (const line of run?.(...args) ?? []) lines.push(line);
    return lines;
  };

  it.each(PARTS)('does in %s what the documentation of Deno shows', async (client, parts) => {
    await using cluster = await startTestCluster();
    const lines = await linesOf(client, 'tour.js', [`${await cluster.listen()}/kv/default`], 'any');
    expect(lines.filter((line) => !line.startsWith('ok: '))).toEqual([]);
    expect(lines.length).toBe(parts);
  });

  it.each(PARTS)('counts each addition once in %s while leaders fail repeatedly', async (client) => {
    await using cluster = await startTestCluster({ seed: 3, faults: ['leader-dies', 'lost-answers'] });
    const target = [`${await cluster.listen()}/kv/default`, String(ADDITIONS)];
    const lines = await linesOf(client, 'increments.js', target, 'any');
    expect(lines.at(-1)).toBe(`${ADDITIONS} added, 0 failed, ${ADDITIONS} counted`);
  });

  it.each([
    // Deno repeats a write whose response was lost, and gets the first response then.
    ['deno', '20 added, 0 failed, 20 counted'],
    ['node', '15 added, 5 failed, 20 counted'],
  ] as const)('applies a write once in %s when its response is lost', async (client, result) => {
    await using cluster = await startTestCluster();
    const store = cluster.connect({ exactlyOnce: false });
    const gateway = await serveClient(store);
    const path = await FragilePath.to(gateway.url);
    const execute = store.execute.bind(store);
    let writes = 0;
    store.execute = async (operation) => {
      const written = await execute(operation);
      if (operation.kind === OpKind.transaction && ++writes % 4 === 0) {
        const { carried } = path;
        path.cut();
        // The gateway has noticed the loss when the client is back.
        await expect.poll(() => path.carried).toBeGreaterThan(carried);
      }
      return written;
    };
    const lines = await linesOf(client, 'increments.js', [`${path.url}/kv/default`, '20', '1'], 'any');
    expect(lines.at(-1)).toBe(result);
    await path.stop();
    await gateway.close();
  });

  it('counts each one once when the process of a leader is killed', async () => {
    const cluster = await openCluster();
    const target = [`${cluster.gatewayUrl}/kv/default`, String(ADDITIONS)];
    const lines: string[] = [];
    for await (const line of run?.('deno', 'increments.js', target, cluster.rootKey) ?? []) {
      lines.push(line);
      if (line === 'begun') await cluster.end(await cluster.leader(), 'SIGKILL');
    }
    expect(lines.at(-1)).toBe(`${ADDITIONS} added, 0 failed, ${ADDITIONS} counted`);
  });
});
