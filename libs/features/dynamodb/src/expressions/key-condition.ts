import type { KeySchema } from '@holdfast/schema';
import { invalid, invalidParameter } from '../errors.ts';
import type { Value } from '../values/attribute-value.ts';
import { checkKeySize } from '../values/item-key.ts';
import type { Condition, Test } from './expression.ts';

const SORT_TESTS = ['=', '<', '<=', '>', '>=', 'BETWEEN', 'begins_with'] as const;
const MIRRORED: Readonly<Record<string, KeyTest['name']>> = {
  '<': '>',
  '<=': '>=',
  '>': '<',
  '>=': '<=',
  '=': '=',
};

export interface KeyTest {
  readonly name: (typeof SORT_TESTS)[number];
  /** Two for `BETWEEN`, otherwise one. */
  readonly values: readonly Value[];
}

/** What a `Query` selects. */
export interface KeyCondition {
  readonly partition: Value;
  readonly sort: KeyTest | undefined;
}

/** @throws DynamoDbError unless it is an equality of the partition key, and at most one test of the sort key */
export function toKeyCondition(condition: Condition, schema: KeySchema): KeyCondition {
  const tests = new Map<string, KeyTest>();
  for (const [attribute, test] of flatten(condition).map(toKeyTest)) {
    if (tests.has(attribute))
      throw invalid('KeyConditionExpressions must only contain one condition per key');
    tests.set(attribute, test);
  }
  const [partition, sort] = schema.map(({ name }) => tests.get(name));
  const missed = (position: number): Error =>
    invalid(`Query condition missed key schema element: ${schema[position].name}`);
  if (partition === undefined) throw missed(0);
  const hasOthers = tests.size > (sort === undefined ? 1 : 2);
  if (hasOthers && sort === undefined && schema.length > 1) throw missed(1);
  if (hasOthers || partition.name !== '=') throw invalid('Query key condition not supported');
  for (const [position, { name, type }] of schema.entries()) {
    for (const value of tests.get(name)?.values ?? []) {
      if (value[type] === undefined)
        throw invalidParameter('Condition parameter type does not match schema type');
      checkKeySize(name, value, position);
    }
  }
  return { partition: partition.values[0], sort };
}

function flatten(condition: Condition): readonly Test[] {
  if (condition.kind === 'and') return condition.operands.flatMap(flatten);
  if (condition.kind === 'test' && SORT_TESTS.some((name) => name === condition.name)) return [condition];
  const operator = condition.kind === 'test' ? condition.name : condition.kind.toUpperCase();
  throw invalid(`Invalid operator used in KeyConditionExpression: ${operator}`);
}

function toKeyTest({ name, operands }: Test): readonly [attribute: string, test: KeyTest] {
  const isMirrored = operands[0].kind === 'value' && name in MIRRORED;
  const [key, ...others] = isMirrored ? operands.toReversed() : operands;
  const values = others.flatMap((operand) => (operand.kind === 'value' ? operand.value : []));
  if (key.kind !== 'path' || values.length < others.length)
    throw invalid(
      'Invalid condition in KeyConditionExpression: a key attribute must be compared with values',
    );
  if (key.path.length > 1)
    throw invalid('KeyConditionExpressions cannot have conditions on nested attributes');
  return [String(key.path[0]), { name: isMirrored ? MIRRORED[name] : (name as KeyTest['name']), values }];
}
