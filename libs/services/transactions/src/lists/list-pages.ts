import { type Clock, utf8 } from '@holdfast/io';
import {
  isWriting,
  listKeyspaceNames,
  listParameterStrings,
  PendingWrites,
  type StatementPage,
  type StatementRunner,
  type TransactionState,
} from '@holdfast/query';
import { HoldfastError, withDetail } from '@holdfast/wire';
import type { ListedStatement, ListPagesRequest } from './statement-list.ts';

/** The most statements of one list that run at the same time. */
export const CONCURRENT_STATEMENTS_MAX = 16;
/** No further statement begins when the rows and writes of the pages have this size, in characters and bytes. */
const PAGES_SIZE_MAX = 4 * 1024 * 1024;
/** With more written keys in its keyspaces, a statement first gets only the steps of the keys among its parameters. */
const ALL_WRITES_KEYS_MAX = 16;

/**
 * Runs statements over pending writes: see `ListRunner.pages`. Once the snapshot is fixed, consecutive statements that cannot see each
 * other's writes run concurrently, so that their reads share frames.
 */
export async function readListPages(
  runner: StatementRunner,
  clock: Clock,
  request: ListPagesRequest & { readonly deadlineMs: number },
): Promise<readonly StatementPage[]> {
  const { statements, transaction, signal } = request;
  const { isChecked = false, isPartial = false } = transaction;
  const endsAtMs = clock.monotonicMs() + request.deadlineMs;
  const pending = new PendingWrites(transaction.writes);
  let { revision = 0 } = request;

  // No statement runs while steps are added.
  const state = { writes: [], pending, isChecked, isPartial };
  const read = async ({ text, parameters, parameterTypes }: ListedStatement): Promise<StatementPage> => {
    const deadlineMs = Math.ceil(endsAtMs - clock.monotonicMs());
    if (deadlineMs <= 0) throw new HoldfastError('HF_DEADLINE_EXCEEDED');
    const at = revision === 0 ? undefined : revision;
    return runner.page({
      text,
      parameters,
      parameterTypes,
      revision: at,
      transaction: state,
      deadlineMs,
      signal,
    });
  };

  const pages: StatementPage[] = [];
  for (let size = 0; pages.length < statements.length && size < PAGES_SIZE_MAX;) {
    const next = statements.slice(
      pages.length,
      pages.length + (revision === 0 ? 1 : CONCURRENT_STATEMENTS_MAX),
    );
    for (const result of await Promise.allSettled(takeIndependent(next).map(read))) {
      if (result.status === 'rejected') throw nameStatement(result.reason, pages.length);
      const { value: page } = result;
      pages.push(page);
      if (page.transaction?.needsAllWrites === true) return pages;
      revision ||= page.revision;
      for (const row of page.rows) size += row.length;
      for (const step of page.transaction?.writes ?? []) {
        pending.add(step, true);
        size += step.value?.length ?? 0;
      }
    }
  }
  return pages;
}

/** Adds the position of a statement to its error, unless another attempt may succeed. */
export function nameStatement(error: unknown, position: number): unknown {
  if (!(error instanceof HoldfastError) || error.retryable) return error;
  return withDetail(error, `statements.${position}: ${error.detail ?? error.info.title}`);
}

/** The first statements, up to one that names a keyspace which an earlier one changes. */
function takeIndependent(statements: readonly ListedStatement[]): readonly ListedStatement[] {
  const changed: string[] = [];
  for (const [i, { text }] of statements.entries()) {
    if (changed.some((name) => maySee(text, name))) return statements.slice(0, i);
    if (!isWriting(text)) continue;
    const name = listKeyspaceNames(text)?.at(0);
    if (name === undefined) return statements.slice(0, i + 1);
    changed.push(name);
  }
  return statements;
}

function maySee(text: string, keyspace: string): boolean {
  return listKeyspaceNames(text)?.includes(keyspace) !== false;
}

/**
 * The pending writes that statements can see.
 *
 * @param wanted without `isPartial`, the number of the writes decides on it
 * @param position the state of the writes; default: the current one
 */
export function selectWrites(
  pending: PendingWrites,
  statements: readonly ListedStatement[],
  wanted: { readonly isChecked: boolean; readonly isPartial: boolean | undefined },
  position = pending.position,
): TransactionState {
  const { isChecked } = wanted;
  const keyspaces = pending.keyspaces.filter((name) => statements.some(({ text }) => maySee(text, name)));
  const count = keyspaces.reduce((sum, name) => sum + pending.countKeys(name), 0);
  const { isPartial = count > ALL_WRITES_KEYS_MAX && !isChecked } = wanted;
  if (!isPartial) return { writes: pending.list(keyspaces, position), isChecked };
  const strings = listParameterStrings(statements.flatMap(({ parameters }) => parameters));
  const keys = Array.from(strings, (key) => utf8(key));
  const writes = keyspaces.flatMap((name) => keys.flatMap((key) => pending.ofKey(name, key, position)));
  return { writes, isPartial, isChecked };
}
