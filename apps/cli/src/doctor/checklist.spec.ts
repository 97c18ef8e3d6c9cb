import { readFileSync } from 'node:fs';
import type { NodeView } from '@holdfast/service';
import { expect, it } from 'vitest';
import { CHECKLIST, checkProduction, type ClusterFacts } from './checklist.ts';

const NOW_MS = Date.parse('2026-06-01T00:00:00Z');
const DAY_MS = 86_400_000;
const daysAgo = (days: number): string => new Date(NOW_MS - days * DAY_MS).toISOString();
const given =
  <T>(value: T) =>
  () =>
    Promise.resolve(value);

const SERVER = { url: 'https://kv', isApiOpen: false, areMetricsOpen: false };
const GATEWAY = { url: 'https://kv', production: true, allows_reset: false };
const SECURITY = {
  isProduction: true,
  hasClientToken: true,
  hasMetricsToken: true,
  certificateExpiresAtMs: NOW_MS + 30 * DAY_MS,
};
const ENCRYPTION = { plaintextFiles: 0, oldKeyFiles: 0 };
const KEY = { id: 'k', state: 'active', grants: [{ role: 'admin', keyspace: '*' }] };
const BACKUPS = {
  backups: [{ created_at: daysAgo(2), encrypted: true, identity: 'ours' }],
  identity: 'ours',
  last_proven: { proven_at: daysAgo(35) },
};
const FAILED_DRILL = { state: 'failed', error: { code: 'HF_CORRUPTION' } };
const node = (id: number, report: object = {}): NodeView =>
  ({ id, ready: true, report: { security: SECURITY, encryption: ENCRYPTION, ...report } }) as NodeView;
const withThird = (third: NodeView) => ({ nodes: given([node(1), node(2), third]) });

const READY: ClusterFacts = {
  nowMs: NOW_MS,
  servers: given([SERVER]),
  gateways: given([GATEWAY]),
  ...withThird(node(3)),
  apiKeys: given([
    { ...KEY, state: 'revoked' },
    { ...KEY, expires_at: daysAgo(-1) },
  ]),
  schedules: given([{ kind: 'backup', next_at: daysAgo(-2) }]),
  drills: given([{ state: 'running' }, { state: 'done' }, FAILED_DRILL]),
  backups: given(BACKUPS),
  auditProblems: given([]),
};

async function failures(change: Partial<ClusterFacts>): Promise<readonly string[]> {
  const texts: string[] = [];
  for await (const { ok, text } of checkProduction({ ...READY, ...change })) if (!ok) texts.push(text);
  return texts;
}

it.each<[string, Partial<ClusterFacts>]>([
  ['https: http://kv does not use HTTPS', { servers: given([{ ...SERVER, url: 'http://kv' }]) }],
  [
    'authentication: https://kv serves requests without a token',
    { servers: given([{ ...SERVER, isApiOpen: true }]) },
  ],
  [
    'production mode: https://kv runs without HOLDFAST_ENV=production',
    { gateways: given([{ ...GATEWAY, production: false }]) },
  ],
  ['metrics token: https://kv/metrics is public', { servers: given([{ ...SERVER, areMetricsOpen: true }]) }],
  [
    'mutual TLS: node 3 has a certificate that expires within 30 days',
    withThird(node(3, { security: { ...SECURITY, certificateExpiresAtMs: NOW_MS + DAY_MS } })),
  ],
  [
    'encryption at rest: node 3 has 2 files that are not encrypted yet',
    withThird(node(3, { encryption: { ...ENCRYPTION, plaintextFiles: 2 } })),
  ],
  [
    'encryption at rest: node 3 still needs an old master key',
    withThird(node(3, { encryption: { ...ENCRYPTION, oldKeyFiles: 1 } })),
  ],
  ['replication: the cluster has fewer than 3 nodes', { nodes: given([node(1)]) }],
  ['administrator keys: the API key k never expires', { apiKeys: given([KEY]) }],
  [
    'backups: no backup is scheduled for the next 2 days',
    {
      schedules: given([
        { kind: 'backup-drill', next_at: daysAgo(0) },
        { kind: 'backup', next_at: daysAgo(-3) },
      ]),
    },
  ],
  [
    'restore drill: the last drill has failed with HF_CORRUPTION',
    { drills: given([FAILED_DRILL, { state: 'done' }]) },
  ],
  ['backups: there is no backup of the last 2 days', { backups: given({ ...BACKUPS, identity: 'rebuilt' }) }],
  [
    'backups: a backup is damaged (parts/a: it is missing)',
    { backups: given({ ...BACKUPS, damaged: ['parts/a: it is missing'] }) },
  ],
  [
    'mutual TLS: node 3 has a certificate that has expired',
    withThird(node(3, { security: { ...SECURITY, certificateExpiresAtMs: NOW_MS } })),
  ],
  [
    'backups: the admin app lacks the key 5c1f, which backups or the log need',
    { backups: given({ ...BACKUPS, missing_keys: ['5c1f'] }) },
  ],
  [
    'backups: there is no backup of the last 2 days; the newest backup is not encrypted',
    {
      backups: given({
        ...BACKUPS,
        backups: [{ created_at: daysAgo(3), encrypted: false, identity: 'ours' }],
      }),
    },
  ],
  [
    'restore drill: no backup has been tested in the last 35 days',
    { backups: given({ backups: BACKUPS.backups, identity: 'ours' }) },
  ],
  [
    'audit log: cannot be checked: no response',
    { auditProblems: () => Promise.reject(new Error('no response')) },
  ],
])('reports only "%s"', async (text, change) => {
  expect(await failures(change)).toEqual([text]);
});

it('passes no item that depends on a node without a report', async () => {
  const texts = await failures(withThird({ id: 3, url: '', state: 'down', ready: false }));
  expect(texts.filter((text) => text.endsWith('node 3 does not respond'))).toHaveLength(5);
  expect(texts).toContain('replication: node 3 is not ready');
});

it('has the items of the manual', () => {
  const page = readFileSync(new URL('../../../../docs/operations/checklist.md', import.meta.url), 'utf8');
  expect(Array.from(page.matchAll(/^\| `([^`]+)` \|/gm), ([, name]) => name)).toEqual(Object.keys(CHECKLIST));
});
