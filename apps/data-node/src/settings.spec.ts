import { expect, it } from 'vitest';
import { podSettingsSchema } from './pod/pod-settings.ts';
import { settingsSchema } from './settings.ts';

const valid = {
  nodeId: '2',
  clusterId: 'a'.repeat(32),
  members: '1=127.0.0.1:7711,2=127.0.0.1:7712',
  dataDirectory: '/data',
};

it('takes what a node needs, and fills in the rest', () => {
  expect(settingsSchema.parse(valid)).toEqual({
    nodeId: 2,
    clusterId: 'a'.repeat(32),
    members: [
      { id: 1, value: '127.0.0.1:7711' },
      { id: 2, value: '127.0.0.1:7712' },
    ],
    dataDirectory: '/data',
    blockCache: 64 * 2 ** 20,
    httpHost: '127.0.0.1',
    httpPort: 7721,
    drainMs: 3000,
    env: 'development',
    finalize: 'automatic',
    initialSplits: [],
    join: false,
    leaders: 'together',
    compression: ['none'],
    compactionBytesPerSecond: 64 * 2 ** 20,
    diskReserveBytes: 33_554_432,
    diskStallExitMs: 60_000,
    logArchiveBytesMax: 2 ** 30,
    logFileBytesMax: 64 * 2 ** 20,
    logFileHoursMax: 24,
    memory: 448 * 2 ** 20,
    replaceAfterMs: 300_000,
    retentionMs: 600_000,
    zone: '',
    logLevel: 'info',
  });
});

it('takes a token for clients only beside one for nodes', () => {
  const token = 'a-token-of-this-test';
  expect(settingsSchema.safeParse({ ...valid, clientToken: token }).error?.issues).toMatchObject([
    { path: ['nodeToken'] },
  ]);
  expect(settingsSchema.parse({ ...valid, clientToken: token, nodeToken: token }).clientToken).toEqual([
    token,
  ]);
});

it('requires a token in production', () => {
  const production = {
    ...valid,
    env: 'production',
    allowInsecure: 'plain-tcp,unencrypted-disk,open-metrics',
  };
  expect(settingsSchema.safeParse(production).error?.issues).toMatchObject([{ path: ['nodeToken'] }]);
  expect(settingsSchema.safeParse({ ...production, nodeToken: 'a-token-of-this-test' }).success).toBe(true);
});

it.each([
  { listenHost: '0.0.0.0' },
  { listenHost: '::' },
  { address: '192.0.2.1:7711' },
  { members: '1=127.0.0.1:7711,2=node-2:7711' },
  { members: '2=127.0.0.1.example.com:7711' },
])('requires a token to listen beyond loopback: %o', (change) => {
  const open = { ...valid, ...change, allowInsecure: 'plain-tcp' };
  expect(settingsSchema.safeParse(open).error?.issues).toMatchObject([{ path: ['nodeToken'] }]);
  expect(settingsSchema.safeParse({ ...open, nodeToken: 'a-token-of-this-test' }).success).toBe(true);
});

it('requires a token of a pod', () => {
  const pod = {
    ...valid,
    podName: 'holdfast-0',
    podAddresses: 'holdfast-{ordinal}.nodes:7711',
    replicasUrl: 'https://kubernetes/scale',
  };
  expect(podSettingsSchema.safeParse(pod).error?.issues).toMatchObject([{ path: ['nodeToken'] }]);
});

it('reads compression level by level', () => {
  const { compression } = settingsSchema.parse({ ...valid, compression: 'none, lz4,zstd' });
  expect(compression).toEqual(['none', 'lz4', 'zstd']);
});

it('takes a node that joins and is not among those it asks', () => {
  const joining = { ...valid, nodeId: '3', join: 'true', address: '127.0.0.1:7713' };
  expect(settingsSchema.parse(joining)).toMatchObject({ join: true, address: '127.0.0.1:7713' });
});

it.each([
  ['a compression that does not exist', { compression: 'none,gzip' }],
  ['a negative rate', { compactionBytesPerSecond: '-1' }],
  ['an id that is not among the members', { nodeId: '3' }],
  ['a node that joins and has no address', { nodeId: '3', join: 'true' }],
  ['the same id twice', { members: '2=127.0.0.1:1,2=127.0.0.1:2' }],
  ['a short cluster id', { clusterId: 'abc' }],
  ['no members', { members: '' }],
  ['node id 0', { nodeId: '0' }],
])('refuses %s', (_, change) => {
  expect(settingsSchema.safeParse({ ...valid, ...change }).success).toBe(false);
});
