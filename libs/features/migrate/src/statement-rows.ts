import type { Client } from '@holdfast/client';
import type { KeyspaceId } from '@holdfast/io';
import type { StatementRequest } from '@holdfast/query';

/** Runs the statements of one change. */
export interface StatementAccess {
  readonly client: Pick<Client, 'statements' | 'keyspace'>;
  /** The ids that the keyspaces of the statement must have, by their names. Only for a client that is connected to the nodes. */
  readonly keyspaceIds?: Readonly<Record<string, number>> | undefined;
  /** Called before each attempt and each page. It ends the run by throwing. */
  readonly checkStop: () => void;
}

/** The part of a request that binds it to the ids. */
export function bindToIds({ keyspaceIds }: StatementAccess): Pick<StatementRequest, 'permit'> {
  if (keyspaceIds === undefined) return {};
  return { permit: (name) => ({ keyspace: keyspaceIds[name] as KeyspaceId, keys: undefined }) };
}

/** One column of all results of a query. @throws HoldfastError */
export async function* readColumn(
  access: StatementAccess,
  request: Pick<StatementRequest, 'text' | 'parameters' | 'transaction'>,
  column: string,
): AsyncGenerator<unknown, void, undefined> {
  let cursor: string | undefined;
  do {
    const page = await access.client.statements.page({ ...request, ...bindToIds(access), cursor });
    for (const row of page.rows) yield (JSON.parse(row) as Record<string, unknown>)[column];
    ({ cursor } = page);
    if (cursor !== undefined) access.checkStop();
  } while (cursor !== undefined);
}
