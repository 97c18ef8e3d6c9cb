import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { runInNewContext } from 'node:vm';
import { isUnlisted } from './unlisted-limits.ts';

const HEAD = `# Limits

<!-- Generated from the constants in the source by: UPDATE=1 npx vitest run tests/unit/tools/limits-page.spec.ts -->

A request that exceeds a limit fails with a 4xx status and changes nothing, and its error names the limit. A page that reaches a limit ends early instead, and has a cursor.

None of these limits can be raised. A keyspace can lower the sizes of [keys and values](guide/keyspaces.md), and a token can have [rate limits](guide/auth.md). Limits that depend on the machine are [settings](settings.md).
`;

/** Each limit belongs to the first section whose pattern matches its file. */
const SECTIONS: readonly (readonly [title: string, files: RegExp])[] = [
  [
    'Keys, values, batches and transactions',
    /^libs\/base\/(wire\/src\/(limits|seen-rows|seen-matches|number-types)|json\/)/,
  ],
  [
    'Queries',
    /^(libs\/(documents\/(expression|query)|clients\/client\/src\/query)|apps\/gateway\/src\/statements)\//,
  ],
  ['Keyspaces and indexes', /^libs\/(base\/catalog|documents\/index|store\/src\/(indexes|unique))\//],
  ['Schemas', /^libs\/(documents\/schema|services\/control\/src\/schemas)\//],
  ['Migrations', /^libs\/features\/migrate\//],
  ['Leases, locks, queues and rate limits', /^libs\/services\/coordination\//],
  ['Webhooks', /^libs\/features\/webhooks\//],
  ['DynamoDB', /^libs\/features\/dynamodb\//],
  ['Deno KV', /^(apps\/gateway\/src\/deno-kv|libs\/features\/deno-kv)\//],
  ['Leaderless keyspaces', /^libs\/(replication\/leaderless|store\/src\/serve\/leaderless)\//],
  ['HTTP', /^(apps\/gateway|libs\/server\/(http|service))\//],
  ['Tokens', /^libs\/server\/access\//],
  ['Audit log', /^libs\/services\/audit\//],
  ['Jobs and backups', /^(apps\/admin|libs\/features\/backup)\//],
  ['Client library and imports', /^(libs\/(clients|features\/import)|apps\/cli)\//],
  ['Inside the cluster', /^libs\/(store|replication|storage\/encryption)\//],
];
/** Most bounds in these files are details of their work, so they are listed only if an error message has them. */
const INTERNAL = /^(libs\/(store|replication\/gossip|clients\/client)|apps\/cli)\//;

const CONSTANT =
  /^(?:\/\*\*((?:(?!\*\/)[^])*)\*\/\n)?(export )?const ([A-Z][A-Z\d_]*)(?:: number)? =\s([^;{['`]+);/gm;

interface Constant {
  readonly file: string;
  readonly name: string;
  readonly expression: string;
  /** The first paragraph of its docstring. Later ones are for contributors. */
  readonly description: string;
  /** It bounds something, and other files or error messages refer to it. */
  readonly isLimit: boolean;
}

function readConstants(root: string): readonly Constant[] {
  const files = globSync('{apps/*,libs/*,libs/*/*}/src/**/*.ts', { cwd: root }).filter(
    (file) => !file.endsWith('.spec.ts'),
  );
  const sources = new Map(files.sort().map((file) => [file, readFileSync(join(root, file), 'utf8')]));
  const internal = [...sources].flatMap(([file, source]) => (INTERNAL.test(file) ? [source] : [])).join('');
  return [...sources].flatMap(([file, source]) => {
    const isUsed = (name: string, isExported: boolean): boolean =>
      source.includes(`\${${name}`) ||
      (isExported && (!INTERNAL.test(file) || internal.includes(`\${${name}`)));
    return [...source.matchAll(CONSTANT)].map(([, comment = '', exported, name, expression]) => ({
      file,
      name,
      expression,
      description: comment
        .replaceAll(/^ *\* ?/gm, '')
        .split('\n\n')[0]
        .replaceAll(/\{@link (\S+)\}/g, '`$1`')
        .replaceAll(/\s+/g, ' ')
        .trim(),
      isLimit: name.endsWith('_MAX') && isUsed(name, exported !== undefined) && !isUnlisted(file, name),
    }));
  });
}

/** A name refers to the constant of the same file, or else to one of the same package, or else to any. */
function evaluate({ file, expression }: Constant, all: readonly Constant[]): number {
  const scopes = [file, file.slice(0, file.indexOf('/src/') + 1), ''];
  const resolved = expression.replaceAll(/(?<![.\w])[A-Z][A-Z\d_]+\b/g, (name) => {
    const [found] = scopes.flatMap((scope) =>
      all.filter((one) => one.name === name && one.file.startsWith(scope)),
    );
    return String(evaluate(found, all));
  });
  return Number(runInNewContext(resolved));
}

function formatValue(name: string, value: number): string {
  const units: readonly (readonly [number, string])[] = /(^|_)BYTES_/.test(name)
    ? [
        [2 ** 30, 'GiB'],
        [2 ** 20, 'MiB'],
        [2 ** 10, 'KiB'],
        [1, 'bytes'],
      ]
    : /(^|_)MS_/.test(name)
      ? [
          [86_400_000, 'days'],
          [3_600_000, 'h'],
          [60_000, 'min'],
          [1000, 's'],
          [1, 'ms'],
        ]
      : [[1, '']];
  const [size, unit] = units.find(([one]) => value % one === 0) ?? [1, ''];
  return `${(value / size).toLocaleString('en-US')} ${value === size && unit === 'days' ? 'day' : unit}`.trim();
}

/** The column of the value has the unit, so the description does not repeat it. */
function formatDescription({ description }: Constant): string {
  return description.replace(/, in (bytes|milliseconds)(: [^.]*)?\./, '.').replaceAll('|', String.raw`\|`);
}

/** `docs/limits.md`: the limits that users can meet, each with the docstring of its constant. */
export function limitsPage(root: string): string {
  const all = readConstants(root);
  const sections = Map.groupBy(
    all.filter(({ isLimit }) => isLimit),
    ({ file }) => SECTIONS.find(([, files]) => files.test(file))?.[0],
  );
  const tables = SECTIONS.flatMap(([title]) => [
    `## ${title}\n`,
    '| limit | value | description |',
    '| --- | --- | --- |',
    ...(sections.get(title) ?? []).map((limit) => {
      const value = formatValue(limit.name, evaluate(limit, all));
      return `| [\`${limit.name}\`](../${limit.file}) | ${value} | ${formatDescription(limit)} |`;
    }),
    '',
  ]);
  return [HEAD, ...tables].join('\n');
}
