import { invalid, invalidParameter } from '../errors.ts';
import type { Value } from '../values/attribute-value.ts';
import { checkKeySize, type KeySchema, keyTypeAt } from '../values/item-key.ts';
import type { Condition, Test } from './expression.ts';

const SORT_TESTS = ['=', '<', '<=', '>', '>=', 'BETWEEN', 'begins_with'] as const;
const MIRRORED: Readonly<Record<string, KeyTest['name']>> = {
  '<': '>',
  '<=': '>=',
  '>': '<',
  '>=': '<=',
  '=': '=',
};

/** The comparison of one key attribute with constants. */
export interface KeyTest {
  readonly name: (typeof SORT_TESTS)[number];
  /** Two for `BETWEEN`, otherwise one. */
  readonly values: readonly Value[];
}

/** What a `Query` selects. */
export interface KeyCondition {
  /** The value of the first attribute of the key. */
  readonly partition: Value;
  /** The values of the next attributes. Empty unless the partition key or the sort key has several. */
  readonly following: readonly Value[];
  /** The test of the attribute after those. */
  readonly sort: KeyTest | undefined;
}

/**
 * Interprets the key condition of a `Query`.
 *
 * @throws DynamoDbError unless it has an equality for each attribute of the partition key, and tests the attributes of the sort
 * key from the left, all but the last one for equality
 */
export function toKeyCondition(condition: Condition, schema: KeySchema): KeyCondition {
  const tests = new Map<string, KeyTest>();
  for (const [attribute, test] of flatten(condition).map(toKeyTest)) {
    if (tests.has(attribute))
      throw invalid('KeyConditionExpressions must only contain one condition per key');
    tests.set(attribute, test);
  }
  const untested = schema.findIndex(({ name }) => !tests.has(name));
  if (untested >= 0 && (keyTypeAt(schema, untested) === 'HASH' || tests.size > untested))
    throw invalid(`Query condition missed key schema element: ${schema[untested].name}`);
  const ordered = schema.flatMap(({ name }) => tests.get(name) ?? []);
  const last = ordered.length - 1;
  const sort =
    keyTypeAt(schema, last) === 'RANGE' && (untested < 0 || ordered[last].name !== '=')
      ? ordered[last]
      : undefined;
  const equalities = ordered.filter((test) => test !== sort);
  if (tests.size > schema.length || equalities.some(({ name }) => name !== '='))
    throw invalid('Query key condition not supported');
  for (const [position, { name, type }] of schema.entries()) {
    for (const value of tests.get(name)?.values ?? []) {
      if (value[type] === undefined)
        throw invalidParameter('Condition parameter type does not match schema type');
      checkKeySize(name, value, keyTypeAt(schema, position));
    }
  }
  const [partition, ...following] = equalities.map(({ values }) => values[0]);
  return { partition, following, sort };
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
