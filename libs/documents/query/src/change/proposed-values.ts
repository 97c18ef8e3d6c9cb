import { buildProposedDocument, Compiler, FieldList, type Pacing, RowView } from '@holdfast/expression';
import { UniqueValues } from '@holdfast/index';
import { EMPTY_BYTES, keyText } from '@holdfast/io';
import type { InsertSource, UniqueTarget } from '../language/ast.ts';
import { QueryError } from '../language/query-error.ts';
import { listTargetFields } from './conflict-target.ts';
import { toInsertedRows } from './inserted-rows.ts';
import { toRow } from './row-change.ts';
import { toRowError } from './row-writes.ts';

/** The caller pauses between the pages of the query. */
const UNPACED: Pacing = { charge: () => undefined, isOver: false, wait: () => Promise.resolve() };
const COLUMNS = { key: EMPTY_BYTES, revision: 0, contentType: 'application/json', expiresAtMs: 0 };

/**
 * A function from a result of the query of an `INSERT … SELECT` to the values that its row has in the index of a target, as texts that
 * are equal for equal values. A row that cannot be built has none, because it fails in its batch.
 */
export function compileProposedValues(
  text: string,
  source: InsertSource,
  target: UniqueTarget,
): (result: string) => Promise<readonly string[]> {
  const values = new UniqueValues({ fields: listTargetFields(text, target) });
  const fields = new FieldList();
  const test = target.where && new Compiler(fields).test(target.where);
  const view = new RowView(fields);
  return async (result) => {
    try {
      const [{ assignments }] = toInsertedRows([result], source, 0);
      const document = await buildProposedDocument(assignments, UNPACED);
      view.load(toRow({ ...COLUMNS, document }));
      return test === undefined || test(view) === true
        ? (values.of(document) ?? []).map((value) => keyText(value))
        : [];
    } catch (error) {
      if (!(error instanceof QueryError)) toRowError(error);
      return [];
    } finally {
      view.clear();
      view.budget.take();
    }
  };
}
