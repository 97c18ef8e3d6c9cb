import {
  type ComparisonOperator,
  type Expression,
  findCollation,
  findElementCollation,
  isNull,
  isUnchecked,
  LikePattern,
  listConjuncts,
  MIRRORED,
  toInstant,
  toOrderedBytes,
  type Value,
  withoutTimeCast,
} from '@holdfast/expression';
import {
  ALL_KEYS,
  type Collation,
  EVERYTHING,
  formatCollated,
  formatIndexField,
  formatPath,
  type IndexCondition,
  type IndexExpression,
  intersectSpans,
  joinSpans,
  MISSING,
  NOT_NULL,
  ORDERED_BYTES_MAX,
  PRESENT_TIMES,
  spanFrom,
  spanOfPrefix,
  spanOfType,
  spanUpTo,
  Tag,
  typeSpan,
} from '@holdfast/index';
import {
  compareBytes,
  concatBytes,
  encodeUtf8,
  type KeyInterval,
  keySuccessor,
  prefixEnd,
  utf8,
} from '@holdfast/io';
import { toElementPath, toElements, toIndexExpression, type Variables } from './indexed-expression.ts';

/**
 * Properties of every row that a condition matches. They are necessary but not sufficient, so rows are tested again
 * after they are read. An empty list of spans means that no row matches.
 */
export interface Constraints {
  /**
   * Intervals of the values of paths and of expressions that an index can have, by their text. Like those of `elements`, they are
   * in the collation `time` if the text ends in `::timestamptz`. So an index serves a condition only if their types agree.
   */
  readonly fields: ReadonlyMap<string, readonly KeyInterval[]>;
  /** By the text of a path with `[*]`: at least one element is in these intervals. */
  readonly elements: ReadonlyMap<string, readonly KeyInterval[]>;
  /** Intervals of user keys; undefined = all. */
  readonly keys: readonly KeyInterval[] | undefined;
}

type Constant = Expression & { readonly kind: 'literal' };

const NONE: ReadonlyMap<string, readonly KeyInterval[]> = new Map();
const ANY: Constraints = { fields: NONE, elements: NONE, keys: undefined };
const NOTHING: Constraints = { ...ANY, keys: [] };

const INVERSE: Readonly<Record<ComparisonOperator, ComparisonOperator>> = {
  '=': '<>',
  '<>': '=',
  '<': '>=',
  '<=': '>',
  '>': '<=',
  '>=': '<',
};

/** Inside a quantifier, it precedes the names of `fields` that are about its current element. No path begins with it. */
const ELEMENT_MARK = '@';
/** Precedes what only a partial index relies on, and no search: that a path is a string, say, because a function has a result for it. */
const OPERAND_MARK = '?';
/** In the collation `time`: the values that are neither times nor null. It is also where `TIME_MS` has no result. */
const NOT_TIMES: KeyInterval = { start: PRESENT_TIMES.start, end: NOT_NULL.start };
const NO_VARIABLES: Variables = new Map();
/** The constraints of `IN`. The lookup of a join has hundreds of values, and routing, planning and checks all derive them. */
const OF_LISTS = new WeakMap<Expression, Constraints>();

/**
 * @param holds false: constraints of the rows for which the condition is false
 * @param variables those of the quantifiers around the condition
 */
export function deriveConstraints(
  condition: Expression | undefined,
  holds = true,
  variables: Variables = NO_VARIABLES,
): Constraints {
  if (condition === undefined) return ANY;
  switch (condition.kind) {
    case 'and':
    case 'or': {
      const parts = condition.operands.map((operand) => deriveConstraints(operand, holds, variables));
      return (condition.kind === 'and') === holds ? intersectConstraints(parts) : uniteConstraints(parts);
    }
    case 'not':
      return deriveConstraints(condition.operand, !holds, variables);
    case 'comparison': {
      const { left, right } = condition;
      const operator = holds ? condition.operator : INVERSE[condition.operator];
      if (right.kind === 'literal') return comparison(left, operator, right, variables);
      return left.kind === 'literal' ? comparison(right, MIRRORED[operator], left, variables) : ANY;
    }
    case 'in': {
      if (condition.items.length === 0) return holds ? NOTHING : ANY;
      if (!condition.items.every((item) => item.kind === 'literal')) return ANY;
      const isShared = holds && variables === NO_VARIABLES;
      const known = isShared ? OF_LISTS.get(condition) : undefined;
      if (known !== undefined) return known;
      const parts = condition.items.map((item) =>
        comparison(condition.operand, holds ? '=' : '<>', item, variables),
      );
      const constraints = holds ? uniteConstraints(parts) : intersectConstraints(parts);
      if (isShared) OF_LISTS.set(condition, constraints);
      return constraints;
    }
    case 'isNull':
      return nullTest(condition, holds, variables);
    case 'like':
      return like(condition, holds, variables);
    case 'element': {
      const { operand, array } = condition;
      const elements = toElements(array, variables);
      if (!holds || operand.kind !== 'literal' || elements === undefined || isNull(operand.value)) return ANY;
      const collation = findElementCollation(condition);
      const spans = withNotTimes(array, collation, [spanOfPrefix(toOrderedBytes(operand.value, collation))]);
      return { ...ANY, elements: new Map([[formatCollated(formatPath(elements), collation), spans]]) };
    }
    case 'quantifier':
      // EVERY is false if the condition is false for some element.
      return condition.isEvery === holds ? ANY : ofSomeElement(condition, holds, variables);
    case 'literal':
      return condition.value === holds ? ANY : NOTHING;
    default:
      // Any value other than a boolean is neither true nor false.
      return ofField(condition, valueSpans('=', toOrderedBytes(holds, 'binary')), variables);
  }
}

/** The constraints of rows in which the condition of a quantifier is true, or false, for at least one element. */
function ofSomeElement(
  { variable, array, condition }: Expression & { readonly kind: 'quantifier' },
  holds: boolean,
  outer: Variables,
): Constraints {
  // The variables of outer quantifiers are hidden, so that all marked fields belong to this one.
  const variables = new Map([[variable, toElements(array, outer)]]);
  const inner = deriveConstraints(condition, holds, variables);
  const fields = new Map<string, readonly KeyInterval[]>();
  const elements = new Map(inner.elements);
  for (const [name, spans] of inner.fields) {
    if (!name.startsWith(ELEMENT_MARK)) fields.set(name, spans);
    // An element that lacks the field has no entry.
    else if (spans.every(({ start }) => compareBytes(start, MISSING.end) >= 0))
      elements.set(name.slice(ELEMENT_MARK.length), spans);
  }
  return { keys: inner.keys, fields, elements };
}

function ofField(
  written: Expression,
  spans: readonly KeyInterval[],
  variables: Variables,
  collation: Collation = 'binary',
): Constraints {
  const operand = collation === 'time' ? withoutTimeCast(written) : written;
  const inElement = toElementPath(operand, variables);
  if (inElement !== undefined)
    return {
      ...ANY,
      fields: new Map([[ELEMENT_MARK + formatCollated(formatPath(inElement), collation), spans]]),
    };
  const field = toIndexExpression(operand);
  if (field === undefined) return ANY;
  const fields = new Map([[formatIndexField({ ...field, collation }), spans]]);
  // Only strings are times, or have a result of a function. So `LOWER(email) = $1` implies `email IS NOT NULL`.
  const needsString = field.functions !== undefined || collation === 'time';
  if (needsString && spans.every(({ start }) => compareBytes(start, NOT_NULL.start) >= 0))
    fields.set(OPERAND_MARK + formatPath(field.path), [spanOfType('string')]);
  else if (collation === 'time' && spans.every(({ start }) => compareBytes(start, NOT_TIMES.start) >= 0))
    fields.set(OPERAND_MARK + formatPath(field.path), [NOT_NULL]);
  return { ...ANY, fields };
}

/** The test does not depend on a collation, so it restricts the field in both. `OrderedWriter` describes the nulls of `time`. */
function nullTest(
  { operand, missing }: Expression & { readonly kind: 'isNull' },
  holds: boolean,
  variables: Variables,
): Constraints {
  const nulls = missing ? MISSING : spanOfType('null');
  const spans = [holds ? nulls : { start: nulls.end, end: EVERYTHING.end }];
  if (withoutTimeCast(operand) !== operand) return missing ? ANY : ofField(operand, spans, variables, 'time');
  const ofTimes =
    missing && !holds ? ANY : ofField(operand, [holds ? MISSING : PRESENT_TIMES], variables, 'time');
  return both(ofField(operand, spans, variables), ofTimes);
}

function comparison(
  operand: Expression,
  operator: ComparisonOperator,
  constant: Constant,
  variables: Variables,
): Constraints {
  const { value } = constant;
  const collation = findCollation(operand, constant);
  if (operand.kind === 'column')
    return operand.name === '_key' && collation === 'binary'
      ? { ...ANY, keys: keySpans(operator, value) }
      : ANY;
  const spans = valueSpans(operator, toOrderedBytes(value, collation));
  const searched = ofField(operand, withNotTimes(operand, collation, spans), variables, collation);
  // A partial index on a declared time serves the comparison, although it lacks the rows that would fail it.
  const field = operand.type === 'time' ? toIndexExpression(operand) : undefined;
  const implied = field && new Map([[OPERAND_MARK + formatIndexField({ ...field, collation }), spans]]);
  const own = implied === undefined ? searched : both(searched, { ...ANY, fields: implied });
  const ms = collation === 'time' && operator !== '<>' ? toInstant(value)?.ms : undefined;
  if (ms === undefined) return own;
  // An index on `TIME_MS` of the operand finds the rows too.
  const instant: Expression = { kind: 'call', at: 0, name: 'TIME_MS', operands: [withoutTimeCast(operand)] };
  const inclusive = operator === '<' ? '<=' : operator === '>' ? '>=' : operator;
  const instants = valueSpans(inclusive, toOrderedBytes(ms, 'binary'));
  return both(own, ofField(instant, withNotTimes(operand, collation, instants), variables));
}

/** A stored value that is no time fails a comparison with a time, so an index must find it as a scan does. */
function withNotTimes(
  operand: Expression,
  collation: Collation,
  spans: readonly KeyInterval[],
): readonly KeyInterval[] {
  return collation === 'time' && isUnchecked(operand) ? joinSpans([NOT_TIMES, ...spans]) : spans;
}

function valueSpans(operator: ComparisonOperator, value: Uint8Array): readonly KeyInterval[] {
  if (operator === '=') return [spanOfPrefix(value)];
  if (operator === '<>') {
    // Both spans have the entries of a value that the index truncates, and those must be read only once.
    const spans = [intersectSpans(NOT_NULL, spanUpTo(value, false)), spanFrom(value, false)];
    return joinSpans(spans.filter((span) => span !== undefined));
  }
  const isUpper = operator === '<' || operator === '<=';
  const inclusive = operator === '<=' || operator === '>=';
  const span = isUpper ? spanUpTo(value, inclusive) : spanFrom(value, inclusive);
  const typed = intersectSpans(typeSpan(value), span);
  return typed === undefined ? [] : [typed];
}

/** Keys are compared as UTF-8 bytes. The next key after `a` is `a` followed by a zero byte. */
function keySpans(operator: ComparisonOperator, value: Value): readonly KeyInterval[] | undefined {
  if (typeof value !== 'string') return operator === '<>' ? undefined : [];
  const key = encodeUtf8(value);
  if (key === undefined) return operator === '=' ? [] : undefined;
  const next = keySuccessor(key);
  const { start, end } = ALL_KEYS;
  const spans = {
    '=': [{ start: key, end: next }],
    '<>': [
      { start, end: key },
      { start: next, end },
    ],
    '<': [{ start, end: key }],
    '<=': [{ start, end: next }],
    '>': [{ start: next, end }],
    '>=': [{ start: key, end }],
  };
  return spans[operator];
}

function like(
  { operand, pattern, escape }: Expression & { readonly kind: 'like' },
  holds: boolean,
  variables: Variables,
): Constraints {
  const isKey = operand.kind === 'column' && operand.name === '_key';
  if (!holds || pattern.kind !== 'literal' || typeof pattern.value !== 'string') {
    return isKey ? ANY : ofField(operand, [spanOfType('string')], variables);
  }
  const { prefix } = new LikePattern(pattern.value, escape);
  const bytes = encodeUtf8(prefix) ?? utf8('');
  if (isKey) return { ...ANY, keys: [{ start: bytes, end: prefixEnd(bytes) ?? ALL_KEYS.end }] };
  // The ordered form of a string is a tag and its bytes, up to the first zero byte.
  const plain = bytes.indexOf(0) === -1 ? bytes : bytes.subarray(0, bytes.indexOf(0));
  return ofField(operand, [spanOfPrefix(concatBytes([Uint8Array.of(Tag.string), plain]))], variables);
}

/** Combines halves, so that no list of spans is copied once for each part. @param parts at least one */
function intersectConstraints(parts: readonly Constraints[]): Constraints {
  if (parts.length === 1) return parts[0];
  const half = parts.length >> 1;
  return both(intersectConstraints(parts.slice(0, half)), intersectConstraints(parts.slice(half)));
}

function both(a: Constraints, b: Constraints): Constraints {
  const keys =
    a.keys === undefined ? b.keys : b.keys === undefined ? a.keys : intersectSpanLists(a.keys, b.keys);
  const fields = new Map(a.fields);
  for (const [path, spans] of b.fields) {
    const known = fields.get(path);
    fields.set(path, known === undefined ? spans : intersectSpanLists(known, spans));
  }
  // Different elements of an array can match the two sides, so only one side can be used for the search.
  return { keys, fields, elements: new Map([...b.elements, ...a.elements]) };
}

/** Most cases into which a condition is divided. A comparison of rows has one for each of its values. */
const CASES_MAX = 16;

/**
 * Divides a condition at its ORs: each matching row has the constraints of at least one case. Unlike those of the whole condition,
 * they keep how fields depend on each other, as in `a > 1 OR (a = 1 AND b > 2)`.
 *
 * @param known what holds for all rows
 */
export function listCases(
  condition: Expression | undefined,
  known: Constraints,
  casesMax = CASES_MAX,
): readonly Constraints[] {
  let cases = [known];
  for (const conjunct of listConjuncts(condition)) {
    if (conjunct.kind !== 'or' || cases.length * conjunct.operands.length > casesMax) continue;
    const { operands } = conjunct;
    const alternatives: Constraints[] = [];
    let before = ANY;
    for (const [i, operand] of operands.entries()) {
      const left = Math.floor(casesMax / cases.length) - alternatives.length - (operands.length - 1 - i);
      alternatives.push(...listCases(operand, both(before, deriveConstraints(operand)), left));
      before = both(before, excludeMatches(operand));
    }
    cases = cases
      .flatMap((one) => alternatives.map((other) => both(one, other)))
      .filter((one) => !isEmpty(one));
  }
  return cases;
}

/** Constraints of the rows for which a condition is false or NULL. */
function excludeMatches(condition: Expression): Constraints {
  if (condition.kind !== 'comparison') return ANY;
  const { left, operator, right } = condition;
  if (right.kind !== 'literal' || isNull(right.value) || operator === '<>') return ANY;
  const collation = findCollation(left, right);
  const value = toOrderedBytes(right.value, collation);
  // The span of a truncated value also has rows that do not match.
  const span = value.length < ORDERED_BYTES_MAX ? valueSpans(operator, value).at(0) : undefined;
  if (span === undefined) return ANY;
  const others = [
    { start: EVERYTHING.start, end: span.start },
    { start: span.end, end: EVERYTHING.end },
  ];
  return ofField(left, others, NO_VARIABLES, collation);
}

/** The intervals of the values of a field in its collation; undefined if it can have any. */
export function findSpans(
  { fields }: Constraints,
  field: IndexExpression & { readonly collation?: Collation | undefined },
  mark = '',
): readonly KeyInterval[] | undefined {
  return fields.get(mark + formatIndexField(field));
}

/** Restricts the constraints to rows with these keys. */
export function inKeys(constraints: Constraints, keys: readonly KeyInterval[]): Constraints {
  return both(constraints, { ...ANY, keys: joinSpans(keys) });
}

function uniteConstraints(parts: readonly Constraints[]): Constraints {
  const possible = parts.filter((part) => !isEmpty(part));
  if (possible.length === 0) return NOTHING;
  const keys = possible.flatMap((part) => (part.keys === undefined ? [] : [part.keys]));
  return {
    keys: keys.length < possible.length ? undefined : joinSpans(keys.flat()),
    fields: unions(possible.map(({ fields }) => fields)),
    elements: unions(possible.map(({ elements }) => elements)),
  };
}

/** Keeps the constraints that all alternatives have. */
function unions(
  all: readonly ReadonlyMap<string, readonly KeyInterval[]>[],
): ReadonlyMap<string, readonly KeyInterval[]> {
  const shared = new Map<string, readonly KeyInterval[]>();
  for (const path of all[0].keys()) {
    const spans = all.map((constrained) => constrained.get(path));
    if (!spans.includes(undefined)) shared.set(path, joinSpans(spans.flatMap((some) => some ?? [])));
  }
  return shared;
}

/** The intersection of two lists of spans, in one pass over both. */
export function intersectSpanLists(
  a: readonly KeyInterval[],
  b: readonly KeyInterval[],
): readonly KeyInterval[] {
  const [left, right] = [a, b].map((spans) =>
    joinSpans(spans.filter(({ start, end }) => compareBytes(start, end) < 0)),
  );
  const shared: KeyInterval[] = [];
  for (let i = 0, j = 0; i < left.length && j < right.length;) {
    const span = intersectSpans(left[i], right[j]);
    if (span !== undefined) shared.push(span);
    if (compareBytes(left[i].end, right[j].end) < 0) i++;
    else j++;
  }
  return shared;
}

/** Whether every row with these constraints satisfies the condition of a partial index. */
export function implies(constraints: Constraints, condition: IndexCondition = []): boolean {
  return condition.every(({ spans, ...field }) => {
    const isInside = ({ start, end }: KeyInterval): boolean =>
      spans.some((span) => compareBytes(span.start, start) <= 0 && compareBytes(end, span.end) <= 0);
    return ['', OPERAND_MARK].some((mark) => findSpans(constraints, field, mark)?.every(isInside) === true);
  });
}

/** Whether no row can match. */
export function isEmpty({ keys, fields, elements }: Constraints): boolean {
  return [keys ?? [ALL_KEYS], ...fields.values(), ...elements.values()].some((spans) => spans.length === 0);
}
