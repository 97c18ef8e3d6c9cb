/**
 * The clients of the latest release against the servers of the checkout. The release brings its own tests: the examples of its
 * documentation in both languages, the scenarios of its Python client, and its adapters.
 */
import { execFile } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, statSync, symlinkSync, utimesSync, writeFileSync } from 'node:fs';
import { delimiter, join, relative } from 'node:path';
import { promisify } from 'node:util';
import { beforeAll, expect, it } from 'vitest';
import { prepareBuild } from '../../../tools/release/prepare-build.ts';
import { LATEST_RELEASE } from '../../../tools/release/releases.ts';
import { ROOT } from '../../../tools/root.ts';

const FILES = [
  'tests/acceptance/guides/typescript.spec.ts',
  'tests/acceptance/guides/python.spec.ts',
  'tests/acceptance/packages/python-client.spec.ts',
  'tests/e2e/python/python-client.spec.ts',
  'tests/integration/adapters/keyv.spec.ts',
  'tests/integration/adapters/unstorage.spec.ts',
];
/** The tests of the release that must fail, as `file: title`, each with words of the changelog's upgrade step for the break. */
const BREAKS: Readonly<Record<string, string>> = {
  'tests/acceptance/guides/typescript.spec.ts: docs/guide/models.md': '-- based-on:',
  'tests/acceptance/guides/typescript.spec.ts: docs/reference/sql.md': 'Expect a 4xx from `POST /v1/query`',
  'tests/acceptance/guides/python.spec.ts: docs/guide/models.md': '-- based-on:',
};
const STAMP = join(ROOT, '.holdfast', 'servers', 'dist', 'complete');

let tree: string;
beforeAll(() => {
  ({ tree } = prepareBuild(LATEST_RELEASE.commit));
  mkdirSync(join(tree, '.holdfast'), { recursive: true });
  for (const name of ['servers', 'python']) {
    rmSync(join(tree, '.holdfast', name), { force: true });
    symlinkSync(join(ROOT, '.holdfast', name), join(tree, '.holdfast', name));
  }
  // The tests of 0.1.0 present no token to their shared process. A single process requires one; the nodes that 0.1.0 launches do not.
  edit('tests/framework/launched-cluster.ts', 'isSingle: true,', '');
  // Text for an integer is now refused with the statement, before any row is written.
  edit(
    'sdks/python/tests/test_async_features.py',
    '(SchemaViolationError, "x")',
    '(SchemaViolationError, 1.5)',
  );
  // A failed row is now a 4xx, which has no class of its own in 0.1.0, and batches need `atomic: false`.
  for (const [file, name] of [
    ['test_async', 'queries_and_statements'],
    ['test_async', 'a_large_change_says_how_far_it_has_come'],
    ['test_async', 'a_large_change_continues_after_a_deadline_without_responses'],
    ['test_async_features', 'common_failures_have_classes'],
    ['test_models', 'the_error_of_a_statement_has_a_public_class'],
  ])
    edit(`sdks/python/tests/${file}.py`, `def test_${name}(`, `def changed_${name}(`);
  // Some cases count the lines of a generated migration, which now begins with `-- based-on:`.
  edit(
    'sdks/python/tests/test_declarations.py',
    'return generated[f"0002_change_{name}.sql"]',
    'lines = generated[f"0002_change_{name}.sql"].splitlines(True)\n' +
      '    return "".join(line for line in lines if not line.startswith("-- based-on:"))',
  );
  // The pages show whole responses, and those of queries and locks have gained members.
  edit(
    'tests/framework/page-output.ts',
    'const compact = output\n',
    String.raw`const compact = output.replaceAll(/,"columns":\[.*?\]|,"principal":"root","requested_at_ms":\d+/g, '')` +
      '\n',
  );
});

function edit(file: string, before: string, after: string): void {
  const path = join(tree, file);
  writeFileSync(path, readFileSync(path, 'utf8').replace(before, after));
}

it.each(FILES)('pass %s', async (file) => {
  const report = join(tree, '.holdfast', 'report.json');
  rmSync(report, { force: true });
  // The command of the release would replace servers that are older than its sources with its own.
  utimesSync(STAMP, new Date(), new Date());
  const { mtimeMs } = statSync(STAMP);
  const variables = Object.entries(process.env).filter(([name]) => !/^(VITEST|UPDATE)/.test(name));
  const PATH = [join(tree, 'node_modules', '.bin'), process.env['PATH']].join(delimiter);
  const args = ['run', file, '--reporter=json', `--outputFile=${report}`];
  // The report has the failures.
  await Promise.allSettled([
    promisify(execFile)('vitest', args, { cwd: tree, env: { ...Object.fromEntries(variables), PATH } }),
  ]);

  expect(statSync(STAMP).mtimeMs, 'the servers are still those of the checkout').toBe(mtimeMs);
  const [{ name, assertionResults: tests }] = JSON.parse(readFileSync(report, 'utf8')).testResults;
  expect([relative(tree, name), tests.length > 0]).toEqual([file, true]);
  const failed = tests.filter(({ status }) => status !== 'passed');
  expect(
    failed.map(({ title }) => `${file}: ${title}`),
    failed.flatMap(({ failureMessages }) => failureMessages).join('\n'),
  ).toEqual(Object.keys(BREAKS).filter((test) => test.startsWith(`${file}: `)));
  const changelog = readFileSync(join(ROOT, 'CHANGELOG.md'), 'utf8');
  for (const { title } of failed) expect(changelog).toContain(BREAKS[`${file}: ${title}`]);
});
