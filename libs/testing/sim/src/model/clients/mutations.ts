/** Sends the requests that change many rows, and records what their responses say about them. */
import { HoldfastError, RangeDeletionError } from '@holdfast/client';
import { utf8 } from '@holdfast/io';
import { mutationToSql } from '../reference/statement.ts';
import type { RequestFor } from '../request.ts';
import { PAGE_ATTEMPTS_MAX, toStatement } from './reads.ts';
import type { Session } from './session.ts';

export async function changeRows(session: Session, request: RequestFor<'update statement'>): Promise<void> {
  const { operation, mutation, paging, idempotencyKey } = request;
  const startMs = session.clock.nowMs();
  const statement = {
    ...toStatement(session, mutationToSql(mutation), paging),
    idempotencyKey: idempotencyKey === undefined ? undefined : utf8(idempotencyKey),
  };
  const total = { changed: 0, unknown: 0, failed: 0 };
  let lostPages = 0;
  let cursor: string | undefined;
  let isFinished = false;
  while (!isFinished && lostPages < (idempotencyKey === undefined ? 1 : PAGE_ATTEMPTS_MAX)) {
    const page = await session.attempt(
      session.client.statements.page({ ...statement, cursor }),
      'HF_CONFLICT',
    );
    if (page instanceof HoldfastError) {
      lostPages++;
      continue;
    }
    for (const count of ['changed', 'unknown', 'failed'] as const) total[count] += page.changes?.[count] ?? 0;
    ({ cursor } = page);
    isFinished = cursor === undefined;
    if (!isFinished) await session.clock.sleep(paging?.pauseMs ?? 0);
  }
  session.record(operation, startMs, {
    type: 'bulk',
    mutation,
    changedMin: total.changed,
    changedMax: lostPages > 0 ? (mutation.limit ?? Number.MAX_SAFE_INTEGER) : total.changed + total.unknown,
    isComplete: isFinished && total.unknown + total.failed === 0 && total.changed !== mutation.limit,
    isUnknown: lostPages + total.unknown > 0,
  });
}

export async function deleteRange(
  session: Session,
  { operation, interval, limit }: RequestFor<'range deletion'>,
): Promise<void> {
  const startMs = session.clock.nowMs();
  const { keyspace, end, ...others } = interval;
  const bounds = end === undefined ? others : { ...others, end };
  const result = await session.attempt(
    session.keyspace(keyspace).deleteRange({ ...bounds, limit, ...session.call }),
  );
  const isFailed = result instanceof HoldfastError;
  const deleted = isFailed ? (result instanceof RangeDeletionError ? result.deleted : 0) : result;
  const isUnknown = isFailed && result.outcome !== 'not_applied';
  session.record(operation, startMs, {
    type: 'bulk',
    mutation: interval,
    changedMin: deleted,
    changedMax: isUnknown ? Number.MAX_SAFE_INTEGER : deleted,
    isComplete: !isFailed && deleted !== limit,
    isUnknown,
  });
}
