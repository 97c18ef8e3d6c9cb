import type { Expression } from '@holdfast/expression';
import { formatIndexExpression, formatIndexField, type IndexDefinition } from '@holdfast/index';
import type { KeyspaceId } from '@holdfast/io';
import type { CallOptions } from '@holdfast/transport';
import type { UniqueTarget } from '../language/ast.ts';
import { QueryError } from '../language/query-error.ts';
import { deriveConstraints, implies } from '../plan/constraints.ts';
import { withTimeCasts } from '../plan/index-condition.ts';
import { toIndexField } from '../plan/indexed-expression.ts';

/** A unique index that refuses duplicates. */
export interface UniqueIndex extends IndexDefinition {
  readonly name: string;
  /** The text of the condition of a partial index. */
  readonly whereText?: string | undefined;
  /** False during its first build, when the stored rows can still have duplicates. */
  readonly isComplete: boolean;
}

/** The unique indexes of keyspaces. */
export interface UniqueIndexes {
  /**
   * An empty list can be a second old, unless it `isLatest`. Any other one includes every change that has returned before this call.
   *
   * @throws HoldfastError
   */
  list(keyspace: KeyspaceId, isLatest: boolean, options: CallOptions): Promise<readonly UniqueIndex[]>;
}

/** The fields of an index that a target names. @throws QueryError if no index can have them */
export function listTargetFields(text: string, { fields }: UniqueTarget): IndexDefinition['fields'] {
  return fields.map((expression) => ({
    ...(toIndexField(expression) ?? refuseField(text, expression)),
    descending: false,
  }));
}

function refuseField(text: string, expression: Expression): never {
  const reason =
    expression.kind === 'column' && expression.name === '_key'
      ? 'a unique index cannot have _key: write ON CONFLICT (_key) alone, or name only the fields of the index'
      : 'ON CONFLICT takes _key, or the fields of a unique index as CREATE INDEX has them, such as (tenant, LOWER(email))';
  throw new QueryError(text, expression.at, reason);
}

/**
 * The indexes whose conflicts a statement handles, which PostgreSQL calls its arbiters: those with exactly the fields of the target, in
 * any order, whose condition follows from that of the target.
 *
 * @returns at least one
 * @throws QueryError with the repair
 */
export function chooseArbiters(
  text: string,
  keyspace: string,
  target: UniqueTarget,
  indexes: readonly UniqueIndex[],
): readonly UniqueIndex[] {
  const wanted = listTargetFields(text, target);
  const findEqual = (format: typeof formatIndexField): readonly UniqueIndex[] => {
    const toName = (fields: typeof wanted): string => JSON.stringify([...new Set(fields.map(format))].sort());
    return indexes.filter(({ fields }) => toName(fields) === toName(wanted));
  };
  const exact = findEqual(formatIndexField);
  // An index keeps the types that its fields had when it was created.
  const named = exact.length > 0 ? exact : findEqual(formatIndexExpression);
  const constraints = deriveConstraints(target.where && withTimeCasts(target.where));
  const implied = named.filter(({ where }) => implies(constraints, where));
  const complete = implied.filter(({ isComplete }) => isComplete);
  if (complete.length > 0) return complete;
  const written = wanted.map(formatIndexField).join(', ');
  const others = indexes.map(({ fields }) => `(${fields.map(formatIndexField).join(', ')})`);
  const reason =
    implied.length > 0
      ? `the unique index ${implied[0].name} is still being built: wait until it is ready`
      : named.length > 0
        ? `the unique index ${named[0].name} is partial: write ON CONFLICT (${written}) WHERE ${named[0].whereText}`
        : `ON CONFLICT needs a unique index with exactly these fields: run CREATE UNIQUE INDEX name ON ${JSON.stringify(keyspace)} (${written}), or name ${['(_key)', ...new Set(others)].join(' or ')}`;
  throw new QueryError(text, target.at, reason);
}
