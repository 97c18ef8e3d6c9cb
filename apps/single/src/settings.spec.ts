import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { claimDataDirectory } from '@holdfast/launcher';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { readSingleSettings } from './settings.ts';

let directory: string;
beforeEach(() => void (directory = mkdtempSync(join(tmpdir(), 'holdfast-single-'))));
afterEach(() => rmSync(directory, { recursive: true }));

/** What the first start of the node leaves. */
function writeNodeData(dataDirectory = '.holdfast'): void {
  mkdirSync(join(directory, dataDirectory, 'single', 'log'), { recursive: true });
}

it('gives the three parts one cluster, one key and ports of their own, which a restart keeps', () => {
  const settings = readSingleSettings(directory, { HOLDFAST_PORT_BASE: '9000' });
  const { node, gateway, admin } = settings;
  expect([gateway.httpPort, node.httpPort, admin.httpPort]).toEqual([9000, 9021, 9100]);
  expect(node.members).toEqual([{ id: 1, value: '127.0.0.1:9011' }]);
  const shared = { clusterId: node.clusterId, seeds: ['127.0.0.1:9011'], rootKey: gateway.rootKey };
  expect([gateway, admin]).toMatchObject([shared, shared]);
  writeNodeData();
  expect(readSingleSettings(directory, { HOLDFAST_PORT_BASE: '9000' })).toEqual(settings);
});

it('protects its node with the development key, unless it has another token', () => {
  const { node, gateway, admin } = readSingleSettings(directory, {});
  expect([node.nodeToken, gateway.nodeToken, admin.nodeToken]).toEqual(Array(3).fill(gateway.rootKey));
  writeNodeData();
  const [key, token] = ['k'.repeat(40), 't'.repeat(16)];
  const readTokens = (environment: Record<string, string>) =>
    readSingleSettings(directory, environment).node.nodeToken;
  expect(readTokens({ HOLDFAST_ROOT_KEY: `${key} ${key},` })).toEqual([...gateway.rootKey!, key]);
  expect(readTokens({ HOLDFAST_NODE_TOKEN: token })).toEqual([token]);
});

it('uses a configured address for the node and for its clients', () => {
  const { node, gateway, admin } = readSingleSettings(directory, { HOLDFAST_ADDRESS: '10.0.0.1:7711' });
  expect([node.members[0].value, ...gateway.seeds, ...admin.seeds]).toEqual(Array(3).fill('10.0.0.1:7711'));
  expect(node.seeds).toBeUndefined();
});

it('reaches its own HTTP ports on the configured host', () => {
  const { admin } = readSingleSettings(directory, { HOLDFAST_HTTP_HOST: '10.0.0.1' });
  expect(admin.gateways).toEqual(['http://10.0.0.1:7700']);
  expect(admin.nodes).toEqual([{ id: 1, value: 'http://10.0.0.1:7721' }]);
});

it('takes its root key from a file, and generates no key in production', () => {
  const key = 'k'.repeat(40);
  const file = join(directory, 'key');
  writeFileSync(file, key);
  expect(
    JSON.stringify(readSingleSettings(directory, { HOLDFAST_ROOT_KEY_FILE: file }).gateway.rootKey),
  ).toContain(key);
  const production = {
    HOLDFAST_DATA_DIR: 'production',
    HOLDFAST_ENV: 'production',
    HOLDFAST_WRAPPING_KEY: '1'.repeat(64),
    HOLDFAST_NODE_TOKEN: key,
    HOLDFAST_ALLOW_INSECURE: 'plain-http,plain-tcp,unencrypted-disk,unencrypted-backups,open-metrics',
  };
  expect(() => readSingleSettings(directory, { ...production, HOLDFAST_WRAPPING_KEY: '' })).toThrow(
    'HOLDFAST_WRAPPING_KEY',
  );
  expect(readSingleSettings(directory, production).gateway.rootKey).toBeUndefined();
  expect(existsSync(join(directory, 'production', 'development-key'))).toBe(false);
});

it.each(['HOLDFAST_HTTP_PORT', 'HOLDFAST_SEEDS', 'HOLDFAST_CLUSTER_ID_FILE'])('rejects %s', (name) => {
  expect(() => readSingleSettings(directory, { [name]: '1' })).toThrow('not available with --single');
});

it('does not share a data directory with a local cluster, in either order', () => {
  mkdirSync(join(directory, 'a', 'node-2'), { recursive: true });
  expect(() => readSingleSettings(directory, { HOLDFAST_DATA_DIR: 'a' })).toThrow(
    'start it without --single',
  );
  writeNodeData('b');
  expect(() => claimDataDirectory(join(directory, 'b'), 'cluster')).toThrow('start it with --single');
});

it('does not found its cluster again after the data of the node was lost', () => {
  expect(() => readSingleSettings(directory, { HOLDFAST_MEMORY: 'much' })).toThrow('HOLDFAST_MEMORY');
  readSingleSettings(directory, {});
  expect(() => readSingleSettings(directory, {})).toThrow('has no data, although a cluster was founded');
});

it('does not make up another cluster id for existing data', () => {
  writeNodeData();
  expect(() => readSingleSettings(directory, {})).toThrow('cluster-id is missing');
});

it.each([
  ['plain-http', 'HOLDFAST_HTTPS_CERT'],
  ['plain-tcp', 'HOLDFAST_TLS_CERT'],
  ['unencrypted-disk', 'HOLDFAST_ENCRYPTION_KEY'],
  ['unencrypted-backups', 'HOLDFAST_BACKUP_KEY'],
  ['open-metrics', 'HOLDFAST_METRICS_TOKEN'],
])('does not start in production unless %s is avoided or chosen', (insecurity, variable) => {
  const others = [
    'plain-http',
    'plain-tcp',
    'unencrypted-disk',
    'unencrypted-backups',
    'open-metrics',
  ].filter((one) => one !== insecurity);
  const environment = {
    HOLDFAST_ENV: 'production',
    HOLDFAST_WRAPPING_KEY: '1'.repeat(64),
    HOLDFAST_NODE_TOKEN: 'k'.repeat(40),
    HOLDFAST_ALLOW_INSECURE: others.join(),
  };
  expect(() => readSingleSettings(directory, environment)).toThrow(
    new RegExp(`${variable}: is missing: .* add ${insecurity} to HOLDFAST_ALLOW_INSECURE`),
  );
});
