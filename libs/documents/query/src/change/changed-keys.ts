import { type Expression, findExpression, listConjuncts } from '@holdfast/expression';
import { compareBytes, utf8 } from '@holdfast/io';
import type { ParsedQuery, Syntax } from '../language/ast.ts';
import { findNamedKeys } from '../plan/named-keys.ts';
import type { PlannedStatement } from './plan-statement.ts';

/** The rows that a change names with `_key = …`, `_key IN …` or `VALUES`. */
export interface ChangedKeys {
  /** In the order in which the statement changes and returns its rows. */
  readonly keys: readonly Uint8Array[];
  readonly greatest: Uint8Array;
  /** The rest of the condition. */
  readonly where: Expression | undefined;
}

/**
 * Undefined unless the keys follow from the text and the parameters alone. Neither `NOW()` nor a schema may decide them, because
 * every repetition of a request must find its record in the range of the same key (ADR 0173).
 */
export function findChangedKeys(
  parsed: ParsedQuery,
  { insertion, plan }: PlannedStatement,
): ChangedKeys | undefined {
  const constant = findConstantKeys(parsed);
  // With a unique index as its target, an INSERT can update a row with any key.
  if (constant.size === 0 || insertion?.uniqueTarget !== undefined) return undefined;
  if (insertion !== undefined) {
    const keys = insertion.keys.map((key) => utf8(key));
    return { keys, greatest: keys.reduce((a, b) => (compareBytes(a, b) < 0 ? b : a)), where: undefined };
  }
  const conjuncts = listConjuncts(plan.where);
  for (const conjunct of conjuncts) {
    const keys = findNamedKeys(conjunct);
    if (keys === undefined || !findExpression(conjunct, (part) => isKeyColumn(part) && constant.has(part.at)))
      continue;
    const operands = conjuncts.filter((other) => other !== conjunct);
    const where: Expression | undefined =
      operands.length > 1 ? { kind: 'and', at: 0, operands } : operands.at(0);
    return { keys, greatest: keys[keys.length - 1], where };
  }
  return undefined;
}

const CONSTANT_KEYS = new WeakMap<ParsedQuery, ReadonlySet<number>>();

/** The positions in the text of the keys of `VALUES`, or of `_key` in the conjuncts of `WHERE`, where they do not depend on the time. */
function findConstantKeys(parsed: ParsedQuery): ReadonlySet<number> {
  let positions = CONSTANT_KEYS.get(parsed);
  if (positions === undefined) {
    positions = new Set(listConstantKeys(parsed).map(({ at }) => at));
    CONSTANT_KEYS.set(parsed, positions);
  }
  return positions;
}

function listConstantKeys({ statement }: ParsedQuery): readonly Syntax[] {
  if (statement.kind === 'insert') {
    const keys = statement.rows.map(({ key }) => key);
    return listParts(keys).some(isNow) ? [] : keys;
  }
  return splitConjuncts(statement.where).flatMap((conjunct) => {
    const parts = listParts(conjunct);
    return parts.some(isNow) ? [] : parts.filter(isKeyColumn);
  });
}

function splitConjuncts(syntax: Syntax | undefined): readonly Syntax[] {
  if (syntax === undefined) return [];
  return syntax.kind === 'and' ? syntax.operands.flatMap(splitConjuncts) : [syntax];
}

/** Every object in a syntax tree, once. */
function listParts(root: object): readonly Syntax[] {
  const parts = new Set([root]);
  for (const part of parts)
    for (const member of Object.values(part) as unknown[])
      if (typeof member === 'object' && member !== null) parts.add(member);
  return [...parts] as Syntax[];
}

function isNow(part: Syntax): boolean {
  return part.kind === 'call' && (part.name === 'NOW' || part.name === 'NOW_MS');
}

function isKeyColumn(part: Syntax | Expression): boolean {
  return part.kind === 'column' && part.name === '_key';
}
