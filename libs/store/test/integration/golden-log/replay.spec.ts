import {
  ARITHMETIC_OPERATORS,
  CAST_TARGETS,
  COLUMNS,
  FUNCTIONS,
  KEY_BYTES,
  LEASE_ID,
  MIRRORED,
  PATCH_OPERATIONS,
  REPLICATED_INSTRUCTIONS,
  TRUNCATION_UNITS,
} from '@holdfast/expression';
import { COLLATIONS, TEXT_FUNCTIONS } from '@holdfast/index';
import { decodeUtf8 } from '@holdfast/io';
import { FORMATS, JsonType, KEYWORDS, type SchemaDefinition } from '@holdfast/schema';
import { FINGERPRINT_BYTES, PatchFlag, readStatementStep } from '@holdfast/wire';
import { expect, it } from 'vitest';
import { readStoredValue } from '../../../src/base/stored-value.ts';
import { CommandReader } from '../../../src/log/commands/command-reader.ts';
import { ConditionKind, MutationKind, PATCH_HEAD_BYTES } from '../../../src/log/commands/command.ts';
import { decodeIndexChange } from '../../../src/range/state/indexes/index-change.ts';
import { DOCUMENT_VERDICTS } from '../../../src/range/state/writes/outcome.ts';
import { applyLog, readGoldenLog } from './golden-log.ts';

const LOG = readGoldenLog();
const fromBase64 = (text: string): Uint8Array => new Uint8Array(Buffer.from(text, 'base64'));

it.each(LOG)('the commands of $name have their recorded effects', async (golden) => {
  expect(
    await applyLog(
      golden.name,
      golden.entries.map(({ source, command }) => [source, () => fromBase64(command)]),
    ),
  ).toEqual(golden);
});

it('the recorded bytes use everything that replicas evaluate', () => {
  const required = {
    instruction: REPLICATED_INSTRUCTIONS,
    arithmetic: ARITHMETIC_OPERATORS,
    comparison: Object.keys(MIRRORED),
    column: [...COLUMNS, KEY_BYTES, LEASE_ID],
    call: Object.entries(FUNCTIONS).flatMap(([name, { operands, runtimeDependentFrom = Infinity }]) =>
      operands[0] < runtimeDependentFrom ? name : [],
    ),
    CAST: CAST_TARGETS,
    DATE_TRUNC: TRUNCATION_UNITS,
    'patch flag': Object.keys(PatchFlag),
    'patch operation': PATCH_OPERATIONS,
    'index function': Object.keys(TEXT_FUNCTIONS),
    'index collation': COLLATIONS,
    'partial index collation': COLLATIONS,
    schema: [...KEYWORDS],
    'schema format': [...FORMATS.keys()],
    'schema type': Object.keys(JsonType),
    verdict: [...Object.keys(DOCUMENT_VERDICTS), 'postponed'],
  };
  const used = new Set<string>();
  for (const { command, outcomes } of LOG.flatMap(({ entries }) => entries)) {
    const verdicts = outcomes.split('; ').map((outcome) => outcome.split(' ')[0]);
    for (const verdict of verdicts) used.add(`verdict ${verdict}`);
    // What was refused may never have been evaluated.
    if (!verdicts.includes('applied')) continue;
    for (const op = new CommandReader(fromBase64(command)); op.next();)
      for (const feature of featuresOfOp(op)) used.add(feature);
  }
  const features = Object.entries(required).flatMap(([group, names]) =>
    names.map((name) => `${group} ${name}`),
  );
  expect(features.filter((feature) => !used.has(feature))).toEqual([]);
});

function parse(bytes: Uint8Array): unknown {
  return bytes.length === 0 ? undefined : JSON.parse(decodeUtf8(bytes) ?? '');
}

function featuresOfOp({ kind, conditionKind, value }: CommandReader): Iterable<string> {
  if (conditionKind === ConditionKind.matches)
    return featuresOfProgram(parse(value.subarray(FINGERPRINT_BYTES)));
  if (kind === MutationKind.patch)
    return featuresOfPatch(value[0], readStoredValue(value, PATCH_HEAD_BYTES).value);
  if (kind === MutationKind.index) return featuresOfIndex(value);
  if (kind !== MutationKind.schema) return [];
  return featuresOfSchema(JSON.parse((parse(value) as { definition: SchemaDefinition }).definition.text));
}

function* featuresOfProgram(json: unknown): Iterable<string> {
  if (!Array.isArray(json)) return;
  const [kind, name, operands] = json as [unknown, string, string[]];
  if (typeof kind === 'string') yield* [`instruction ${kind}`, `${kind} ${name}`];
  if (kind === 'call') yield* operands.map((operand) => `${name} ${operand}`);
  for (const part of json) yield* featuresOfProgram(part);
}

function* featuresOfPatch(flags: number, patch: Uint8Array): Iterable<string> {
  for (const [name, flag] of Object.entries(PatchFlag)) if ((flags & flag) !== 0) yield `patch flag ${name}`;
  if ((flags & PatchFlag.statement) !== 0)
    yield* featuresOfProgram(parse(readStatementStep(patch).statement));
  if ((flags & PatchFlag.jsonPatch) !== 0)
    for (const { op } of parse(patch) as { op: string }[]) yield `patch operation ${op}`;
}

function* featuresOfIndex(bytes: Uint8Array): Iterable<string> {
  const change = decodeIndexChange(bytes);
  if (change.kind !== 'define') return;
  for (const { functions = [], collation = 'binary' } of change.fields)
    yield* [`index collation ${collation}`, ...functions.map((name) => `index function ${name}`)];
  for (const { collation = 'binary' } of change.where ?? []) yield `partial index collation ${collation}`;
}

function* featuresOfSchema(json: unknown): Iterable<string> {
  if (typeof json !== 'object' || json === null) return;
  for (const [keyword, value] of Object.entries(json))
    yield* [`schema ${keyword}`, `schema ${keyword} ${String(value)}`, ...featuresOfSchema(value)];
}
