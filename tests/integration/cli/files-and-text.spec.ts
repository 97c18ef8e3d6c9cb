import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { scaled } from '@holdfast/io/test-scale';
import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { toCsv } from '../../../apps/admin/web/src/query/result-csv.ts';
import { toJson } from '../../../apps/admin/web/src/query/result-grid.ts';
import { standardOutput } from '../../../apps/cli/src/output.ts';
import { runCommand } from '../../../apps/cli/src/run-command.ts';
import { command, type Ended, startCommand } from '../../framework/command.ts';
import { findFormulas, hostileText, TERMINAL_CONTROL } from '../../framework/hostile-text.ts';
import { type LaunchedCluster, sharedProcess } from '../../framework/launched-cluster.ts';

const folder = mkdtempSync(join(tmpdir(), 'holdfast-files-'));
let cluster: LaunchedCluster;
let count = 0;
const environment = () => ({ HOLDFAST_URL: cluster.gatewayUrl, HOLDFAST_TOKEN: cluster.rootKey });
const holdfast = (...args: readonly string[]): Promise<Ended> => command(args, environment());
const utf16 = (text: string): Buffer => Buffer.from(`\uFEFF${text}`, 'utf16le');

beforeAll(async () => {
  cluster = await sharedProcess();
  await done('keyspace', 'create', 'files');
});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

async function done(...args: readonly string[]): Promise<string> {
  const { code, out, err } = await holdfast(...args);
  expect(code, err).toBe(0);
  return out;
}

function save(name: string, content: string | Buffer): string {
  const path = join(folder, `${count++}-${name}`);
  writeFileSync(path, content);
  return path;
}

/** Replaces all rows with those of a file. */
async function load(path: string, ...options: readonly string[]): Promise<Ended> {
  await done('query', 'DELETE FROM files WHERE TRUE');
  return holdfast('import', path, '-k', 'files', ...options);
}

async function readRows(): Promise<readonly { readonly key: string; readonly value: unknown }[]> {
  const rows = JSON.parse(await done('export', '-', '-k', 'files', '--format', 'json')) as {
    key: string;
    value: unknown;
  }[];
  return rows.map(({ key, value }) => ({ key, value }));
}

const store = (rows: readonly object[]): Promise<Ended> => load(save('rows.json', JSON.stringify(rows)));

describe('a file as people save it', () => {
  const ROW = { id: 'a', name: 'Crème', n: 2 };
  const KEY = ['--key', 'id'];

  it.each<[string, string | Buffer, readonly string[]]>([
    ['unicode-text.TXT', utf16('id\tname\tn\r\na\tCrème\t2\r\n'), KEY],
    ['utf16.json', utf16(JSON.stringify([ROW])), KEY],
    ['latin.ndjson', Buffer.from(JSON.stringify(ROW), 'latin1'), [...KEY, '--encoding', 'windows-1252']],
    [
      'pretty.json',
      JSON.stringify({ ...ROW, n: { $numberInt: '2' } }, undefined, '\t'),
      [...KEY, '--format', 'mongodb'],
    ],
    ['empty-rows.csv', 'id,name,n\r\n,,\r\n  \r\na,Crème,2\r\n,,\r\n', ['--generate-keys']],
    ['title.csv', 'Stock,,\nid, name, n\na, Crème, 2\n', ['--generate-keys', '--skip-lines', '1', '--trim']],
    ['quoted.csv', '"id","name","n"\n"a","Crème","2"\n', [...KEY, '--type', 'n=number']],
  ])('is imported: %s', async (name, content, options) => {
    expect(await load(save(name, content), ...options)).toMatchObject({ code: 0 });
    expect((await readRows()).map(({ value }) => value)).toEqual([ROW]);
  });

  it.each<[string, string | Buffer, RegExp]>([
    ['ditto.tsv', 'id\tt\na\tx\nb\t"\nc\t"\n', /line 3: .*--quotes text/],
    ['title.csv', 'Stock,\nid,n\na,1\n', /line 1\. .*--skip-lines/],
    ['missing.csv', 'id,n\na,1\nb,NA\n', /--null NA/],
    [
      'latin.json',
      Buffer.from('[\n{"id":"é"}]', 'latin1'),
      /latin\.json: line 2 is not valid UTF-8; .*--encoding/,
    ],
  ])('is refused with the cause: %s', async (name, content, message) => {
    const { code, err } = await load(save(name, content), '--generate-keys');
    expect(err).toMatch(message);
    expect(code).toBe(2);
    expect(await readRows()).toEqual([]);
  });

  it('is read as a configuration, a token and a schema, also in a statement', async () => {
    const profile = { url: cluster.gatewayUrl, token_file: save('token', utf16(`${cluster.rootKey}\r\n`)) };
    const config = save('config.json', `\uFEFF${JSON.stringify({ profiles: { saved: profile } })}\r\n`);
    const create = ['keyspace', 'create', 'files_schema', '--profile', 'saved'];
    expect(await startCommand(folder, create, { HOLDFAST_CLI_CONFIG: config }).ended).toMatchObject({
      code: 0,
    });
    await done('schema', 'set', 'files_schema', save('schema.json', utf16('{"type":"object"}')));
    await done(
      'query',
      `ALTER KEYSPACE files_schema SET SCHEMA FROM '${save('schema.json', '\uFEFF{"title":"é"}')}'`,
    );
    expect(await done('schema', 'show', 'files_schema')).toContain('é');
  });

  it('is run as a script, with several statements in a line and the line of its error', async () => {
    const script = '\uFEFFSELECT 1 AS x; SELECT 2 AS y;\r\n\r\nSELEKT 3;\r\n';
    const { out, err } = await startCommand(folder, ['query', '--json'], environment(), script).ended;
    expect(out).toBe('{"x":1}\n{"y":2}\n');
    expect(err).toContain('line 3');
  });
});

describe('an export followed by an import', () => {
  const text = fc.oneof(
    hostileText,
    fc.constantFrom(
      '',
      '7',
      '-5',
      '1.234',
      '1,200',
      'true',
      't',
      'NA',
      'null',
      '{}',
      '{a,b}',
      '2026-01-02 03:04:05',
      '2026-01-02T03:04:05Z',
    ),
  );
  const number = fc.constantFrom(1.234, -1.5, 0, 1e21, 12.345);
  const nested = fc.constantFrom({}, [], { a: [null, '=1'] }, [1.234]);
  const column = fc.constantFrom<fc.Arbitrary<unknown>>(
    text,
    text,
    number,
    fc.boolean(),
    nested,
    fc.oneof(number, nested, fc.boolean()),
  );
  /** Rows that CSV can carry: no column mixes text with other types, and members are either null or missing. */
  const table = fc
    .tuple(
      fc.uniqueArray(fc.tuple(hostileText, column), { selector: ([name]) => name, maxLength: 4 }),
      fc.constantFrom(null, undefined),
    )
    .chain(([columns, nil]) => {
      const members = columns.map(([name, values]) => [name, fc.option(values, { nil })] as const);
      const value = fc.record({ n: number, ...Object.fromEntries(members) });
      const row = fc.record({ key: text.filter((key) => key !== ''), value });
      return fc.uniqueArray(row, { selector: ({ key }) => key, minLength: 1, maxLength: 4 });
    });

  /** The options of a remark, as a shell reads them. */
  function readOptions(remarks: string): readonly string[] {
    const words = /import the file with (.*)/.exec(remarks)?.[1];
    return words === undefined
      ? []
      : execFileSync('bash', ['--norc', '-c', String.raw`printf '%s\0' ${words}`], { encoding: 'utf8' })
          .split('\0')
          .slice(0, -1);
  }

  async function exportAll(): Promise<readonly (readonly [path: string, options: readonly string[]])[]> {
    const key = ['--key', '_key'];
    const files: (readonly [string, readonly string[]])[] = [];
    for (const format of ['ndjson', 'json', 'csv', 'csv --raw'].map((words) => words.split(' ')))
      for (const keyed of [[], key]) {
        const { out, err } = await holdfast('export', '-', '-k', 'files', '--format', ...format, ...keyed);
        expect(err).not.toContain('cannot carry');
        files.push([save(`export.${format[0]}`, out), [...keyed, ...readOptions(err)]]);
      }
    const result = (await done('query', 'SELECT * FROM files', '--json')).split('\n').slice(0, -1);
    const csv = toCsv(result);
    return [
      ...files,
      [save('console.json', toJson(result)), key],
      [save('console.csv', csv.text), [...key, ...readOptions(csv.remarks.join('\n'))]],
    ];
  }

  it('gives the same rows in every format, also from the console, with the options that the export names', async () => {
    await fc.assert(
      fc.property(table, async (rows) => {
        expect(await store(rows)).toMatchObject({ code: 0 });
        const stored = await readRows();
        for (const [path, options] of await exportAll()) {
          const { code, err } = await load(path, ...options);
          expect(code, err).toBe(0);
          expect(await readRows(), `${path} ${options.join(' ')}`).toEqual(stored);
        }
      }),
      { numRuns: scaled(60) },
    );
  });

  it('says what CSV cannot carry', async () => {
    await store([
      { key: 'a', value: { x: 1, y: null } },
      { key: 'b', value: { x: 'one' } },
    ]);
    expect((await holdfast('export', '-', '-k', 'files', '--format', 'csv', '--key', 'id')).err).toContain(
      'CSV cannot carry the difference between null and a missing member, or the mixed types of "x".',
    );
  });
});

describe('stored text', () => {
  /** What a command writes to both streams if they are a terminal. */
  async function inTerminal(args: readonly string[]): Promise<string> {
    let shown = '';
    const streams = [process.stdout, process.stderr];
    const before = streams.map(({ isTTY }) => isTTY);
    for (const stream of streams) {
      stream.isTTY = true;
      vi.spyOn(stream, 'write').mockImplementation((chunk, written: unknown) => {
        shown += Buffer.from(chunk).toString();
        if (typeof written === 'function') (written as () => void)();
        return true;
      });
    }
    for (const [name, value] of Object.entries(environment())) vi.stubEnv(name, value);
    try {
      await runCommand(args, { ...standardOutput, interactive: false });
      return shown;
    } finally {
      vi.restoreAllMocks();
      vi.unstubAllEnvs();
      process.exitCode = undefined;
      for (const [i, stream] of streams.entries()) stream.isTTY = before[i];
    }
  }

  it('acts on no terminal and no spreadsheet, and is unambiguous in a pipe', async () => {
    await fc.assert(
      fc.property(hostileText, hostileText, async (key, text) => {
        const [document, inFiles] = [{ [key]: text }, ['-k', 'files']];
        await store([{ key, value: document }]);
        const tables = [
          ['export', '-', ...inFiles, '--format', 'csv'],
          ['export', '-', ...inFiles, '--format', 'csv', '--key', 'id'],
          ['query', 'SELECT _key, _value FROM files', '--format', 'csv'],
        ];
        for (const args of tables) expect(findFormulas(await done(...args))).toEqual([]);
        const others = [
          ['query', 'SELECT * FROM files'],
          ['query', 'SELECT * FROM files', '--json'],
          ['query', 'EXPLAIN SELECT * FROM files WHERE _key = $1', JSON.stringify(key)],
          ['query', `SELECT ${text} FROM`],
          ['export', '-', ...inFiles],
          ['patch', ...inFiles, '--', key, '{}'],
          ['put', ...inFiles, '--', key, text],
          ['get', ...inFiles, '--', key],
          ['get', ...inFiles, '--json', '--', key],
          ['scan', ...inFiles],
          ['scan', ...inFiles, '--json'],
          ['queue', 'enqueue', ...inFiles, '--', 'texts', JSON.stringify(document)],
          ['queue', 'messages', 'texts', ...inFiles],
          [
            'import',
            save('names.csv', `"${text.replaceAll('"', '""')}"\nx\n`),
            ...inFiles,
            '--generate-keys',
            '--dry-run',
          ],
        ];
        for (const args of [...tables, ...others]) {
          const shown = await inTerminal(args);
          expect(shown).not.toMatch(TERMINAL_CONTROL);
          expect(shown).not.toMatch(/^$|unknown (?:command|option)/);
        }
        expect(await done('get', ...inFiles, '--', key)).toBe(text);
        const parse = (lines: string): readonly unknown[] =>
          lines
            .slice(0, -1)
            .split(/[\t\n]/)
            .map((field): unknown => (field.startsWith('"') ? JSON.parse(field) : field));
        expect(parse(await done('scan', ...inFiles, '--keys-only'))).toEqual([key]);
        expect(parse(await done('scan', ...inFiles))).toEqual([key, text]);
        expect(parse(await done('query', 'SELECT _key FROM files'))).toEqual(['_key', key]);
      }),
      { numRuns: scaled(60) },
    );
  });

  it('is not confused with a key of other bytes', async () => {
    await store([
      { key_base64url: '_w', text: 'x' },
      { key: 'base64url:_w', text: 'x' },
    ]);
    expect(await done('scan', '-k', 'files', '--keys-only')).toBe('"base64url:_w"\nbase64url:_w\n');
    expect(await done('scan', '-k', 'files', '--keys-only', '--json')).toContain('{"key_base64url":"_w",');
  });
});
