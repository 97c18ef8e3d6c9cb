import { expect, it } from 'vitest';
import { findChangedJobs } from '../../../tools/stages/inputs.ts';

const FILES: Readonly<Record<string, string>> = {
  'tests/long/near.spec.ts': "import { a } from '@holdfast/raft';",
  'tests/long/far.spec.ts': "import { start } from '../framework/cluster.ts';",
  'tests/long/page.spec.ts': "new PageSession('growing.md'); read(join(ROOT, 'infra', 'helm'));",
  'tests/framework/launched-cluster.ts': "const BUNDLES = join(ROOT, '.holdfast', 'servers');",
  'apps/data-node/package.json': '{ "dependencies": { "@holdfast/raft": "0.1.0" } }',
};
const checkout = {
  read: (path: string) => FILES[path],
  findPackage: (name: string) => (name === '@holdfast/raft' ? 'libs/replication/raft' : undefined),
};
const inputs = new Map([
  ...['far', 'near', 'page'].map((name): [string, string[]] => [name, [`tests/long/${name}.spec.ts`]]),
  ['canary', ['libs/testing/sim/canaries/vote.patch', 'libs/replication/raft/src/vote.ts']],
]);

it.each([
  ['a source, the closest job first', ['libs/replication/raft/src/vote.ts'], ['canary', 'near', 'far']],
  ['a server that a test starts', ['apps/gateway/src/main.ts'], ['far']],
  ['a fixture', ['tests/framework/launched-cluster.ts'], ['far']],
  ['a page that a test names', ['docs/operations/growing.md'], ['page']],
  ['a file in a folder that a test reads', ['infra/helm/values.yaml'], ['page']],
  [
    'two tests, the later change first',
    ['tests/long/page.spec.ts', 'tests/long/far.spec.ts'],
    ['page', 'far'],
  ],
  ['a unit test, which no job has', ['libs/replication/raft/src/quorum.spec.ts'], []],
  ['an unrelated page', ['docs/guide/http.md'], []],
])('finds the jobs for a change of %s', (_, paths, jobs) => {
  expect(findChangedJobs(inputs, new Map(paths.map((path, age) => [path, age])), checkout)).toEqual(jobs);
});
