/** The clients, commands, settings and metrics against those of the latest release. `UPDATE=1` rewrites `docs/public-api.tsv`. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { findBreaks } from '../../../tools/public-api/breaks.ts';
import { listCheckout, listPython } from '../../../tools/public-api/checkout.ts';
import { formatItems, type Item, parseItems } from '../../../tools/public-api/item.ts';
import { listTypeScript } from '../../../tools/public-api/typescript.ts';
import { LATEST_RELEASE } from '../../../tools/release/releases.ts';
import { findUnannounced } from '../../../tools/release/upgrade-steps.ts';
import { ROOT } from '../../../tools/root.ts';
import { PYTHON, pythonSkipReason } from '../../framework/python.ts';
import { skipIf } from '../../framework/skip-if.ts';
import { baselinePath } from './baselines.ts';

const LIST = join(ROOT, 'docs', 'public-api.tsv');
const REGENERATE = 'UPDATE=1 npx vitest run tests/long/compatibility/public-api.spec.ts';
const skipReason = pythonSkipReason('pytest');
const WITH_PYTHON = skipIf(skipReason !== undefined, skipReason ?? '');

describe('the public API', WITH_PYTHON, () => {
  let current: Item[];

  beforeAll(async () => {
    const text = formatItems(await listCheckout(PYTHON));
    if (process.env['UPDATE'] === '1') writeFileSync(LIST, text);
    current = parseItems(text);
  });

  it('is what the committed list says', () => {
    const [committed, generated] = [readFileSync(LIST, 'utf8'), formatItems(current)].map(
      (text) => new Set(text.split('\n')),
    );
    expect([...committed.symmetricDifference(generated)], `run ${REGENERATE}`).toEqual([]);
  });

  it('breaks only what the upgrade steps of the changelog name', () => {
    const { version } = LATEST_RELEASE;
    const released = readFileSync(baselinePath(version, 'public-api.tsv'), 'utf8');
    const changelog = readFileSync(join(ROOT, 'CHANGELOG.md'), 'utf8');
    expect(findUnannounced(findBreaks(parseItems(released), current), changelog, version)).toEqual([]);
  });

  it.each([
    ['holdfast scan --reverse', 'Replace `--reverse` of `holdfast scan`.'],
    ['Keyspace.getMany', 'Replace `Keyspace.getMany`.'],
    ['Keyspace.get(2).consistency', 'Do not pass `consistency` to `Keyspace.get`.'],
    ['Keyspace.get_many', 'Replace `Keyspace.get_many`.'],
    ['HOLDFAST_RETENTION_MS', 'Unset `HOLDFAST_RETENTION_MS`.'],
    ['holdfast_raft_elections_total', 'Remove the alerts on `holdfast_raft_elections_total`.'],
  ])('fails without %s, until an upgrade step names it', (name, step) => {
    const remaining = current.filter((item) => !item.name.startsWith(name));
    const check = (changelog: string): string[] =>
      findUnannounced(findBreaks(current, remaining), changelog, '1.0.0');
    const failure = [expect.stringContaining(`\`${name}\``)];
    expect(
      check('## 1.1.0\n### Upgrade steps\n- Replace `Keyspace.scan` and `holdfast get`.\n## 1.0.0\n'),
    ).toEqual(failure);
    expect(check(`## 1.1.0\n### Upgrade steps\n### Features\n- ${step}\n## 1.0.0\n`)).toEqual(failure);
    expect(check(`## 1.1.0\n## 1.0.0\n### Upgrade steps\n- ${step}\n`)).toEqual(failure);
    expect(check(`## 1.1.0\n### Upgrade steps\n- ${step}\n## 1.0.0\n`)).toEqual([]);
  });
});

/** The names that break when one text in a source file is replaced. */
function plant(file: string, source: string, old: string, now: string, list: (directory: string) => Item[]) {
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-public-api-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  expect(source).toContain(old);
  const [before, after] = [source, source.replace(old, now)].map((text) => {
    writeFileSync(join(directory, file), text);
    return list(directory);
  });
  return findBreaks(before, after).map(({ name }) => name);
}

const TYPESCRIPT = `
export interface Options { level?: 'one' | 'all' }
export interface Row { value: string; state: 'new' | 'old' }
export interface Store {
  get(key: string, options?: Options): Promise<Row>;
  close(): void;
}`;

it.each([
  ['close(): void;', '', ['Store.close']],
  ['key: string', 'key: number', ['Store.get(1)']],
  ['options?:', 'options:', ['Store.get(2)']],
  ['close()', 'close(force: boolean)', ['Store.close(1)']],
  ["'one' | 'all'", "'one'", ['Options.level', 'Store.get(2).level']],
  ['{ level', '{ zone: string; level', ['Options.zone', 'Store.get(2).zone']],
  ['value: string', 'value?: string', ['Row.value']],
  ["'new' | 'old'", "'new'", ['Row.state']],
  ['Promise<Row>', 'Promise<Row | undefined>', ['Store.get()']],
  ['export interface Row', 'interface Row', ['store Row', 'Row']],
  ['Promise<Row>;', 'Promise<Row>; get(key: string): void;', ['Store.get()']],
  ['get(key', 'get(key: string, options: { raw: true }): Promise<string>; get(key', []],
  ['Promise<Row>', 'Promise<Row & { size: number }>', []],
  ['close()', 'close(options?: { force: boolean })', []],
  ['close(): void;', 'close(): void; open(path: string): void;', []],
  ['key: string', 'name: string | { id: number }', []],
  ['options?: Options', 'options?: Options & { zone?: string }', []],
  ["'new' | 'old'", "'new' | 'old' | 'lost'; size: number", []],
])('TypeScript: replacing %j by %j breaks %j', (old, now, names) => {
  const list = (directory: string): Item[] =>
    listTypeScript({ store: join(directory, 'store.ts') }, { types: [], lib: ['lib.es5.d.ts'] });
  expect(plant('store.ts', TYPESCRIPT, old, now, list).toSorted()).toEqual(names.toSorted());
});

const PYTHON_SOURCE = `
from typing import TypedDict, Unpack
class _Options(TypedDict, total=False):
    level: str
class Store:
    def get(self, key: str, limit: int = 10, **options: Unpack[_Options]) -> bytes: ...
    def close(self) -> None: ...
`;

it.for([
  ['def close', 'def shut', ['Store.close']],
  ['level: str', 'zone: str', ['Store.get(level)']],
  ['limit: int = 10', 'limit: int = 20', ['Store.get(limit)']],
  ['limit: int', '*, limit: int', ['Store.get(limit)']],
  ['close(self', 'close(self, force: bool', ['Store.close(force)']],
  ['-> bytes', '-> bytes | None', ['Store.get()']],
  ['close(self', 'close(self, force: bool = False', []],
  ['key: str', 'key: str | bytes', []],
] as const)('Python: replacing %j by %j breaks %j', WITH_PYTHON, ([old, now, names]) => {
  const list = (directory: string): Item[] => listPython(PYTHON, directory, ['store']);
  expect(plant('store.py', PYTHON_SOURCE, old, now, list)).toEqual(names);
});
