import { join, relative } from 'node:path';
import { build } from 'rolldown';
import { expect, it } from 'vitest';

const ROOT = join(import.meta.dirname, '../../..');
/** The SQL coordinator, the control plane, the lock service, the audit writer and the TCP engine. */
const SERVER_SIDE = [
  'libs/documents/query/src/coordinator/query-coordinator.ts',
  'libs/services/control/src/cluster/cluster-admin.ts',
  'libs/services/control/src/indexes/index-admin.ts',
  'libs/services/control/src/keyspaces/keyspace-admin.ts',
  'libs/services/coordination/src/coordinator.ts',
  'libs/services/audit/src/auditing-transport.ts',
  'libs/clients/client/src/tcp/engine/engine.ts',
];

/** The modules that are loaded with these entries. Libraries only define things, as `packages/bundle-packages.ts` declares too. */
async function listLoadedModules(...entry: string[]): Promise<readonly string[]> {
  const { output } = await build({
    cwd: ROOT,
    input: entry,
    platform: 'node',
    tsconfig: join(ROOT, 'tsconfig.nest.json'),
    resolve: { conditionNames: ['holdfast-source', 'node', 'import', 'default'] },
    treeshake: { moduleSideEffects: (id) => !/\/libs\/([^/]+\/){1,2}src\//.test(id) },
    write: false,
  });
  const chunks = output.filter((file) => file.type === 'chunk');
  const loaded = new Set(chunks.filter(({ isEntry }) => isEntry));
  for (const { imports } of loaded)
    for (const chunk of chunks) if (imports.includes(chunk.fileName)) loaded.add(chunk);
  return [...loaded].flatMap(({ moduleIds }) => moduleIds.map((id) => relative(ROOT, id)));
}

it('an application that connects over HTTP loads nothing of what a gateway runs', async () => {
  const overHttp = await listLoadedModules(
    'libs/clients/client/src/index.ts',
    'libs/clients/client/src/platform/connect-http.ts',
  );
  expect(overHttp).toContain('libs/clients/client/src/http/rest-transport.ts');
  expect(overHttp.filter((module) => SERVER_SIDE.includes(module) || module.includes('/tcp/'))).toEqual([]);
  expect(await listLoadedModules('libs/clients/client/src/platform/connect.ts')).toEqual(
    expect.arrayContaining(SERVER_SIDE),
  );
});
