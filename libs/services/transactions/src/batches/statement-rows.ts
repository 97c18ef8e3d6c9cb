import type { OpResult, ScanOperation } from '@holdfast/transport';
import type { StatementRequest, StatementRunner } from '@holdfast/query';

/** Runs the statements of one change. */
export interface StatementAccess {
  readonly client: {
    readonly statements: StatementRunner;
    execute(operation: ScanOperation): Promise<OpResult>;
  };
  /** Called before each attempt and each page. It ends the run by throwing. */
  readonly checkStop: () => void;
}

/** One column of all results of a query. @throws HoldfastError */
export async function* readColumn(
  access: StatementAccess,
  request: Pick<StatementRequest, 'text' | 'parameters' | 'transaction'>,
  column: string,
): AsyncGenerator<unknown, void, undefined> {
  for await (const row of readRows(access, request))
    yield (JSON.parse(row) as Record<string, unknown>)[column];
}

/** All results of a query, as JSON texts. @throws HoldfastError */
export async function* readRows(
  access: StatementAccess,
  request: Pick<StatementRequest, 'text' | 'parameters' | 'transaction'>,
): AsyncGenerator<string, void, undefined> {
  let cursor: string | undefined;
  do {
    const page = await access.client.statements.page({ ...request, cursor });
    yield* page.rows;
    ({ cursor } = page);
    if (cursor !== undefined) access.checkStop();
  } while (cursor !== undefined);
}
