/** Everything that a program can rely on in this checkout, apart from the HTTP API. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import { standardOutput } from '../../apps/cli/src/output.ts';
import { createProgram } from '../../apps/cli/src/program.ts';
import { METRIC_SECTIONS } from '../pages/metrics-page.ts';
import { SETTING_SECTIONS } from '../pages/settings-page.ts';
import { ROOT } from '../root.ts';
import type { Item } from './item.ts';
import { listChartValues, listCommands, listMetrics, listSettings } from './servers.ts';
import { listTypeScript } from './typescript.ts';

const SOURCES: Readonly<Record<string, string>> = {
  '@holdfast/client': 'libs/clients/client/src/index.ts',
  '@holdfast/client/node': 'libs/clients/client/src/platform/connect.ts',
  '@holdfast/client/http': 'libs/clients/client/src/platform/connect-http.ts',
  '@holdfast/client/fetch': 'libs/clients/client/src/platform/connect-fetch.ts',
  '@holdfast/client/direct': 'libs/clients/client/src/direct/direct-client.ts',
  '@holdfast/client/sync': 'libs/clients/client/src/platform/connect-sync.ts',
  '@holdfast/client/migrate': 'libs/features/migrate/src/platform/migrate-directory.ts',
  '@holdfast/client/keyv': 'libs/clients/adapters/src/keyv/holdfast-store.ts',
  '@holdfast/client/nest': 'libs/clients/nest/src/index.ts',
  '@holdfast/client/session': 'libs/clients/adapters/src/session/session-store.ts',
  '@holdfast/client/fastify-session': 'libs/clients/adapters/src/session/fastify-session-store.ts',
  '@holdfast/client/unstorage': 'libs/clients/adapters/src/unstorage/holdfast-driver.ts',
  '@holdfast/testing': 'libs/testing/testing/src/index.ts',
  'holdfast/handler': 'packages/server/handler.d.ts',
};

const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8');

/** @param python an interpreter that has the dependencies of the Python client, and pytest */
export async function listCheckout(python: string): Promise<Item[]> {
  return [
    ...listTypeScript(Object.fromEntries(['client', 'testing', 'server'].flatMap(listModules))),
    ...listPython(python, join(ROOT, 'sdks/python/src'), [
      'holdfast_kv',
      'holdfast_kv.pytest_plugin',
      'holdfast_kv.__main__',
    ]),
    ...listCommands(await createProgram(standardOutput)),
    ...SETTING_SECTIONS.flatMap(({ title, schema }) => listSettings(title.toLowerCase(), schema)),
    ...listMetrics(METRIC_SECTIONS.flatMap(({ metrics }) => metrics)),
    ...listChartValues(parse(read('infra/helm/holdfast/values.yaml'))),
  ];
}

export function listPython(python: string, cwd: string, modules: readonly string[]): Item[] {
  const args = ['-B', join(import.meta.dirname, 'python.py'), ...modules];
  const env = { ...process.env, PYTHONPATH: cwd };
  return JSON.parse(execFileSync(python, args, { cwd, env, encoding: 'utf8', maxBuffer: 2 ** 26 })) as Item[];
}

/** The modules that a published package exports, each with its source file. */
function listModules(directory: string): [string, string][] {
  const { name, exports } = JSON.parse(read(`packages/${directory}/package.json`)) as {
    readonly name: string;
    readonly exports: object;
  };
  return Object.keys(exports).map((path) => {
    const module = name + path.slice(1);
    if (!(module in SOURCES)) throw new Error(`Add the source of ${module} to tools/public-api/checkout.ts.`);
    return [module, join(ROOT, SOURCES[module])];
  });
}
