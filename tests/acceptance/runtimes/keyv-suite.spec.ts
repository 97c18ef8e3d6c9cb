import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { HoldfastStore } from '@holdfast/adapters/keyv';
import { Keyv } from 'keyv';
import * as vitest from 'vitest';
import { sharedProcess } from '../../framework/launched-cluster.ts';

/**
 * The suite that Keyv has for its adapters. It is installed here, since it brings a native SQLite and a Vitest of its own,
 * neither of which it uses.
 */
const SUITE = '@keyv/test-suite';
const NOTHING = 'npm:empty-npm-package@1.0.0';
const INSTALL_MS_MAX = 120_000;
/** What Keyv 6 does otherwise, whatever the adapter: options of adapters, and the result of deleting several keys. */
const OF_KEYV_5 = [
  'value can be BigInt using other serializer/deserializer',
  '.deleteMany([keys]) with nonexistent keys resolves to false',
];

type Suite = Readonly<
  Record<
    'keyvTestSuite' | 'keyvIteratorTests',
    (test: object, keyv: typeof Keyv, store: () => HoldfastStore) => void
  >
>;

const folder = mkdtempSync(join(tmpdir(), 'holdfast-keyv-'));
const overrides = { sqlite3: NOTHING, vitest: NOTHING, '@vitest/coverage-v8': NOTHING };
writeFileSync(join(folder, 'package.json'), JSON.stringify({ private: true, overrides }));
const flags = ['--no-audit', '--no-fund', '--ignore-scripts', '--legacy-peer-deps', '--loglevel=error'];
execFileSync('npm', ['install', ...flags, `${SUITE}@2.1.2`, 'keyv@6.1.0'], {
  cwd: folder,
  timeout: INSTALL_MS_MAX,
});
const cluster = await sharedProcess();
const stores: HoldfastStore[] = [];
vitest.afterAll(async () => {
  await Promise.all(stores.map((store) => store.disconnect()));
  rmSync(folder, { recursive: true, force: true });
});

const { default: keyvTestSuite, keyvIteratorTests } = (await import(
  join(folder, 'node_modules', SUITE, 'dist', 'index.js')
)) as Suite & { readonly default: Suite['keyvTestSuite'] };
const store = (): HoldfastStore => {
  const made = new HoldfastStore(cluster.nodesUrl, { token: cluster.rootKey });
  stores.push(made);
  return made;
};
const it = (name: string, test: vitest.TestFunction): void => {
  if (!OF_KEYV_5.includes(name)) vitest.it(name, test);
};

vitest.describe('the suite of Keyv', () => {
  keyvTestSuite({ ...vitest, it }, Keyv, store);
  keyvIteratorTests({ ...vitest, it }, Keyv, store);
});
