import {
  type Expression,
  FieldList,
  findExpression,
  type Pacing,
  RowView,
  stepsOfExpressions,
} from '@holdfast/expression';
import { compileColumns, objectText } from '../execute/compiled-select.ts';
import type { ChangeStatement, SelectItem } from '../language/ast.ts';
import { QueryError } from '../language/query-error.ts';
import type { Composite } from '../plan/template.ts';
import { type FoundRow, toRow } from './row-change.ts';

interface ReturningParts extends Pick<Returning, 'steps' | 'readsDocument' | 'readsRevision'> {
  readonly items: readonly SelectItem[];
}

/** The columns of RETURNING. They are computed where the new documents are built, not in the ranges. */
export class Returning implements Composite<ReturningParts> {
  readonly parts: ReturningParts;
  /** The work of compiling them, in the steps of a `WorkBudget`. */
  readonly steps: number;
  readonly readsDocument: boolean;
  readonly readsRevision: boolean;
  #compiled: readonly [columns: ReturnType<typeof compileColumns>, view: RowView] | undefined;

  /** @throws QueryError, CostError */
  static plan(text: string, items: readonly SelectItem[], kind: ChangeStatement['kind']): Returning {
    const expressions = items.map(({ expression }) => expression);
    const steps = stepsOfExpressions(expressions);
    const find = (isWanted: (part: Expression) => boolean): Expression | undefined =>
      expressions.map((expression) => findExpression(expression, isWanted)).find(Boolean);
    const refuse = (found: Expression | undefined, reason: string): void => {
      if (found !== undefined) throw new QueryError(text, found.at, reason);
    };
    refuse(
      find((part) => part.kind === 'aggregate'),
      'RETURNING is computed for each row: no aggregates',
    );

    if (kind === 'insert')
      refuse(
        find((part) => part.kind === 'column' && part.name === '_expires_at'),
        'an INSERT cannot return _expires_at: read it with a SELECT',
      );
    const readsDocument = find((part) => part.kind === 'path') !== undefined;
    const readsRevision = find((part) => part.kind === 'column' && part.name === '_revision') !== undefined;
    return new Returning({ items, steps, readsDocument, readsRevision });
  }

  private constructor(parts: ReturningParts) {
    this.parts = parts;
    this.steps = parts.steps;
    this.readsDocument = parts.readsDocument;
    this.readsRevision = parts.readsRevision;
  }

  withParts(parts: ReturningParts): Returning {
    return new Returning(parts);
  }

  /** Each column is a field or a column of the row, so it cannot fail, and does not depend on the time. */
  get onlyCopies(): boolean {
    return this.parts.items.every(({ expression: { kind } }) => kind === 'path' || kind === 'column');
  }

  /** @returns a JSON object @throws CostError */
  format(row: Omit<FoundRow, 'values'>, pacing: Pacing): string {
    if (this.#compiled === undefined) {
      const fields = new FieldList();
      this.#compiled = [compileColumns(this.parts.items, fields), new RowView(fields)];
    }
    const [columns, view] = this.#compiled;
    try {
      view.load(toRow(row));
      return objectText(columns, view);
    } finally {
      pacing.charge(view.budget.take());
    }
  }
}
