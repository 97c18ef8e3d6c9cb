import { expect, it } from 'vitest';
import { ClusterError } from '../cluster-error.ts';
import type { HttpConnection } from '../http-connection.ts';
import { type Finding, findings, gatewayFaults } from './findings.ts';

it('reports full disks once, and blames no key', async () => {
  const full = new ClusterError({
    status: 507,
    code: 'HF_DISK_FULL',
    detail: 'Disk full',
    outcome: 'not_applied',
  });
  const gateway: Pick<HttpConnection, 'request' | 'json'> = {
    request: () => Promise.reject(full),
    json: () => Promise.resolve({ rows: [] }),
  };
  const all: Finding[] = [];
  for await (const finding of findings(gateway as HttpConnection, 0)) all.push(finding);
  expect(all).toEqual([{ ok: false, text: expect.stringContaining('the disks are full') as string }]);
});

it('names a wrong clock, a link that is relayed, and one that is cut', async () => {
  const json = (): Promise<unknown> =>
    Promise.resolve({
      members: [
        { id: 1, connected: true, relayedVia: 2 },
        { id: 2, connected: true },
        { id: 3, connected: false },
        { id: 4, connected: false, state: 'leaving' },
      ],
      clockOffsetMs: -660_000,
    });
  expect(await Array.fromAsync(gatewayFaults({ json }))).toEqual([
    { ok: false, text: expect.stringContaining('clock of the gateway is 660 s behind') as string },
    { ok: false, text: expect.stringContaining('from the gateway to node 1 is down') as string },
    { ok: false, text: expect.stringContaining('cannot connect to node 3') as string },
  ]);
});
