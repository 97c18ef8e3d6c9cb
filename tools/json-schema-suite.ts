/**
 * Runs the official JSON Schema test suite (github.com/json-schema-org/JSON-Schema-Test-Suite) against the validator. It fails on
 * any verdict that differs, and on any refused schema, unless docs/reference/schemas.md lists the reason.
 *
 *     node --conditions=holdfast-source tools/json-schema-suite.ts <checkout of the suite>
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseVerbatimJson } from '@holdfast/json';
import { createDefinition, Schema, SchemaError } from '@holdfast/schema';

interface Group {
  readonly description: string;
  readonly schema: unknown;
  readonly tests: readonly {
    readonly description: string;
    readonly data: unknown;
    readonly valid: boolean;
  }[];
}

const CHECKED_FORMATS = ['date', 'date-time', 'time', 'uuid', 'ipv4', 'ipv6'];
const OPTIONAL = [
  'bignum',
  'ecmascript-regex',
  'float-overflow',
  'non-bmp-regex',
  'no-schema',
  'anchor',
  'id',
];

/** The documented refusals, by their messages. */
const REFUSALS: Readonly<Record<string, RegExp>> = {
  '$dynamicRef, $dynamicAnchor': /\/\$dynamic(Ref|Anchor)" in the schema/,
  'a $ref to another document': /other documents are never fetched/,
  'another $schema': /the only dialect is/,
};

/** The documented deviations, by the file and the case. */
function findDeviation(
  file: string,
  group: Group,
  { data, valid }: Group['tests'][number],
): string | undefined {
  const { format = '' } = group.schema as { readonly format?: string };
  if (typeof data !== 'string' || !CHECKED_FORMATS.includes(format)) return undefined;
  if (file === 'format.json') return 'a checked format is more than an annotation';
  if (valid || !format.endsWith('time')) return undefined;
  if (/\d\d:\d\d:\d\d(\.\d+)?$/.test(data)) return 'a time needs no offset';
  return /:\d\d:60/.test(data) ? 'every minute can have a leap second' : undefined;
}

const folder = join(process.argv[2], 'tests/draft2020-12');
const files = [
  ...readdirSync(folder).filter((name) => name.endsWith('.json')),
  ...[...OPTIONAL, ...CHECKED_FORMATS.map((format) => `format/${format}`)].map(
    (name) => `optional/${name}.json`,
  ),
];
const counts = new Map<string, { required: number; optional: number }>();

function judge(file: string, group: Group, test: Group['tests'][number]): string | undefined {
  try {
    const schema = Schema.compile(createDefinition(JSON.stringify(group.schema)));
    const { violation } = schema.validate(Buffer.from(JSON.stringify(test.data)));
    if ((violation === undefined) === test.valid) return 'passed';
    const deviation = findDeviation(file, group, test);
    return deviation && `differs: ${deviation}`;
  } catch (error) {
    if (!(error instanceof SchemaError)) throw error;
    const reason = Object.keys(REFUSALS).find((name) => REFUSALS[name].test(error.message));
    if (reason === undefined) console.log(error.message);
    return reason && `refused: ${reason}`;
  }
}

for (const file of files) {
  for (const group of parseVerbatimJson(readFileSync(join(folder, file), 'utf8')) as readonly Group[]) {
    for (const test of group.tests) {
      const result = judge(file, group, test) ?? 'FAILED';
      if (result === 'FAILED') console.log(`${file}: ${group.description}: ${test.description}`);
      const count = counts.get(result) ?? { required: 0, optional: 0 };
      count[file.startsWith('optional/') ? 'optional' : 'required']++;
      counts.set(result, count);
    }
  }
}
console.table(Object.fromEntries(counts));
process.exitCode = counts.has('FAILED') ? 1 : 0;
