/** Sends the requests that change many rows, and records what their responses say about them. */
import { HoldfastError, RangeDeletionError, type StatementPage } from '@holdfast/client';
import { utf8 } from '@holdfast/io';
import { violation } from '../checker/compare.ts';
import { mutationToSql } from '../reference/statement.ts';
import type { RequestFor } from '../request.ts';
import { PAGE_ATTEMPTS_MAX, toStatement } from './reads.ts';
import type { Session } from './session.ts';

export async function changeRows(session: Session, request: RequestFor<'update statement'>): Promise<void> {
  const { operation, mutation, paging, idempotencyKey, isBatched, copyDeadlineMs } = request;
  const startMs = session.clock.nowMs();
  const statement = {
    ...toStatement(session, mutationToSql(mutation), paging),
    idempotencyKey: idempotencyKey === undefined ? undefined : utf8(idempotencyKey),
    ...(isBatched === true && mutation.limit === undefined && { atomic: false as const }),
  };
  const copy = { ...statement, rowsMax: (paging?.pageSize ?? 0) + 1, deadlineMs: copyDeadlineMs };
  const copies = idempotencyKey === undefined || copyDeadlineMs === undefined ? [] : [copy];
  const total = { changed: 0, failed: 0 };
  let lostPages = 0;
  let cursor: string | undefined;
  let isFinished = false;
  while (!isFinished && lostPages < (idempotencyKey === undefined ? 1 : PAGE_ATTEMPTS_MAX)) {
    const results = await Promise.all(
      [...copies, statement].map((one) =>
        session.attempt(
          session.client.statements.page({ ...one, cursor, readsAhead: cursor !== undefined }),
          'HF_CONFLICT',
        ),
      ),
    );
    const pages = results.filter((result): result is StatementPage => !(result instanceof HoldfastError));
    const page = pages.at(-1);
    if (page === undefined) {
      lostPages++;
      continue;
    }
    const { changed = 0, failed = 0, atomic, through } = page.changes ?? {};
    if (pages.some(({ changes }) => changes?.changed !== changed || changes.through !== through))
      throw violation('changed-count', 'Two copies of a request have different results.', { request, pages });
    if (pages.length < results.length && atomic === false) session.recorder.coverage.hit('interrupted batch');
    total.changed += changed;
    total.failed += failed;
    ({ cursor } = page);
    isFinished = cursor === undefined;
    if (!isFinished) await session.clock.sleep(paging?.pauseMs ?? 0);
  }
  // The response to a repetition has the exact count, however its earlier copies have ended.
  session.record(operation, startMs, {
    type: 'bulk',
    mutation,
    changedMin: total.changed,
    changedMax: isFinished ? total.changed : (mutation.limit ?? Number.MAX_SAFE_INTEGER),
    isComplete: isFinished && total.failed === 0 && total.changed !== mutation.limit,
    isUnknown: !isFinished,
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
