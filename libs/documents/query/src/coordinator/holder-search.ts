import { CostError, FieldError, MismatchError } from '@holdfast/expression';
import { IndexedPaths, UniqueValues } from '@holdfast/index';
import type { KeyspaceId } from '@holdfast/io';
import { planHolderQuery } from '../change/change-plan.ts';
import { chooseArbiters, type UniqueIndex } from '../change/conflict-target.ts';
import { listHolderConditions, type Operands } from '../change/holder-conditions.ts';
import type { PlannedStatement } from '../change/plan-statement.ts';
import type { RowsPlan } from '../plan/select-plan.ts';
import { checkDeadline, type KeyspaceReader, remainingMs, type RequestScope } from './keyspace-reader.ts';

/** The steps of work to find the values of a document in one index, and more for each of its bytes. */
const INDEX_STEPS = { row: 2000, byte: 4 };

/**
 * The unique indexes whose conflicts a statement handles.
 *
 * @param isLatest also those that have been created in the last second
 * @throws HoldfastError, QueryError if its target has no index
 */
export async function findArbiters(
  scope: RequestScope,
  reader: KeyspaceReader,
  { insertion, plan }: PlannedStatement,
  isLatest: boolean,
): Promise<readonly UniqueIndex[]> {
  if (insertion?.handlesValues !== true) return [];
  const target = insertion.uniqueTarget;
  if (reader.id <= 0) await reader.confirm(0);
  const options = { deadlineMs: Math.ceil(remainingMs(scope)) };
  const isNeeded = isLatest || target !== undefined;
  const indexes = (await scope.uniqueIndexes?.list(reader.id as KeyspaceId, isNeeded, options)) ?? [];
  if (target === undefined) return indexes;
  try {
    return chooseArbiters(scope.request.text, plan.keyspace, target, indexes);
  } catch (error) {
    // The name can have passed to another keyspace, which has the index.
    await reader.confirm(0);
    throw error;
  }
}

/** The queries that find all stored rows with the unique values that an INSERT proposes. @throws HoldfastError, CostError */
export async function planHolderQueries(
  scope: RequestScope,
  { insertion, plan }: PlannedStatement,
  arbiters: readonly UniqueIndex[],
): Promise<readonly RowsPlan[]> {
  if (insertion === undefined || arbiters.length === 0) return [];
  const { pacing, request } = scope;
  const check = (): void => checkDeadline(scope);
  const paths = new IndexedPaths(arbiters);
  const wanted = arbiters.map((index) => ({
    index,
    values: new UniqueValues(index, paths),
    rows: [] as Operands[],
  }));
  for (const position of insertion.keys.keys()) {
    if (pacing.isOver) await pacing.wait().then(check);
    const proposed = await insertion.buildProposed(position, pacing, check).catch(ignoreRowError);
    if (proposed === undefined) continue;
    pacing.charge(estimateValueSteps(arbiters, proposed));
    const document = paths.open(proposed);
    for (const { values, rows } of wanted) {
      const operands = values.listOperands(document);
      if (operands !== undefined) rows.push(operands);
    }
  }
  const plans: RowsPlan[] = [];
  for (const { index, rows } of wanted) {
    for (const where of listHolderConditions(index, rows)) {
      if (pacing.isOver) await pacing.wait().then(check);
      plans.push(planHolderQuery(request.text, plan.keyspace, index.name, where));
      pacing.charge(plans[plans.length - 1].steps);
    }
  }
  return plans;
}

export function estimateValueSteps(indexes: readonly UniqueIndex[], document: Uint8Array): number {
  return indexes.length * (INDEX_STEPS.row + INDEX_STEPS.byte * document.length);
}

/** The row fails when its write is built. */
function ignoreRowError(error: unknown): undefined {
  if (error instanceof FieldError || error instanceof MismatchError || error instanceof CostError)
    return undefined;
  throw error;
}
