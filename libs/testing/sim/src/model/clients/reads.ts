/** Sends the requests that read, and records their answers. */
import {
  Consistency,
  HoldfastError,
  type Item,
  OpKind,
  type StatementPage,
  type StatementRequest,
} from '@holdfast/client';
import { decodeUtf8, utf8 } from '@holdfast/io';
import { violation } from '../checker/compare.ts';
import type { Freshness } from '../history.ts';
import { selectToSql, type Sql } from '../reference/statement.ts';
import type { Paging, RequestFor } from '../request.ts';
import { keysIn, type RowKey, type Value } from '../schema.ts';
import { type Session, toRow } from './session.ts';

/** How often a page is requested before its statement is given up. */
export const PAGE_ATTEMPTS_MAX = 3;

export async function get(session: Session, { keyspace, key, freshness }: RequestFor<'get'>): Promise<void> {
  const startMs = session.clock.nowMs();
  const item = await session.attempt(session.keyspace(keyspace).get(key, { ...freshness, ...session.call }));
  if (!(item instanceof HoldfastError))
    recordGet(session, 'get', startMs, { keyspace, key }, freshness, item);
}

export async function head(
  session: Session,
  { keyspace, key, freshness }: RequestFor<'head'>,
): Promise<void> {
  const startMs = session.clock.nowMs();
  const { consistency = 'strong', ...bounds } = freshness;
  const operation = {
    kind: OpKind.getRevision,
    keyspace,
    key: utf8(key),
    consistency: Consistency[consistency],
  };
  const result = await session.attempt(session.client.execute({ ...operation, ...bounds, ...session.call }));
  if (result instanceof HoldfastError) return;
  const answer = result.found ? result.revision : 0;
  session.record('head', startMs, { type: 'read', read: { kind: 'head', keyspace, key }, freshness, answer });
}

export async function getMany(session: Session, { keys, freshness }: RequestFor<'getMany'>): Promise<void> {
  const startMs = session.clock.nowMs();
  const names = keys.map(({ key }) => key);
  const items = await session.attempt(
    session.keyspace(keys[0].keyspace).getMany(names, { ...freshness, ...session.call }),
  );
  if (items instanceof HoldfastError) return;
  keys.forEach((key, i) => recordGet(session, 'getMany', startMs, key, freshness, items[i]));
}

export function recordGet(
  session: Session,
  operation: string,
  startMs: number,
  { keyspace, key }: RowKey,
  freshness: Freshness,
  item: Item<Value> | undefined,
): void {
  if (freshness.revision === undefined)
    session.knowledge.sawRow({ keyspace, key }, item?.revision ?? 0, item?.value);
  const answer = item === undefined ? null : toRow(item);
  session.record(operation, startMs, {
    type: 'read',
    read: { kind: 'get', keyspace, key },
    freshness,
    answer,
  });
}

export async function scan(
  session: Session,
  { operation, listing, freshness, paging }: RequestFor<'scan'>,
): Promise<void> {
  const startMs = session.clock.nowMs();
  const { keyspace, keysOnly, reverse, ...bounds } = listing;
  const options = { ...bounds, ...freshness, ...session.call };
  const read = { kind: operation, ...listing };
  if (operation === 'count') {
    const answer = await session.attempt(session.keyspace(keyspace).count(options));
    if (!(answer instanceof HoldfastError))
      session.record(operation, startMs, { type: 'read', read, freshness, answer });
    return;
  }
  const rows = session.keyspace(keyspace).scan({ ...options, keysOnly, reverse, pageSize: paging?.pageSize });
  const answer: object[] = [];
  try {
    for await (const { key: text, keyBytes, value, ...row } of rows) {
      const key = text === decodeUtf8(keyBytes) ? text : `${text}, but with other bytes`;
      answer.push(
        value === undefined ? { key, revision: row.revision } : { key, ...toRow({ value, ...row }) },
      );
      if (paging !== undefined && answer.length % paging.pageSize === 0)
        await session.clock.sleep(paging.pauseMs);
    }
  } catch (error) {
    session.explain(error);
    return;
  }
  const { revision } = rows;
  session.record(operation, startMs, { type: 'read', read, freshness, revision, answer });
  requireOneRevision(read, [rows]);
}

/** @throws Violation unless all pages of a snapshot name the same revision */
export function requireOneRevision(
  request: object,
  pages: readonly { readonly revision?: number | undefined }[],
): void {
  const revisions = [...new Set(pages.map(({ revision }) => revision))];
  if (revisions.length === 1 && revisions[0] !== undefined) return;
  throw violation('read-revision', 'The pages of a snapshot do not name one revision.', {
    request,
    revisions,
  });
}

/** A scan that is no snapshot promises only what a separate read of each of its keys does. */
export async function scanLatest(
  session: Session,
  { operation, interval, freshness }: RequestFor<'scan without snapshot'>,
): Promise<void> {
  const startMs = session.clock.nowMs();
  const { keyspace, ...bounds } = interval;
  const options = { ...bounds, ...freshness, snapshot: false, keysOnly: true, ...session.call } as const;
  const rows: { readonly key: string | undefined; readonly revision: number }[] = [];
  try {
    for await (const { key, revision } of session.keyspace(keyspace).scan(options))
      rows.push({ key, revision });
  } catch (error) {
    session.explain(error);
    return;
  }
  const keys = keysIn(interval);
  const expected = keys.map(({ key }) => key).filter((key) => rows.some((row) => row.key === key));
  if (rows.map(({ key }) => key).join() !== expected.join()) {
    throw violation('wrong-scan', 'The keys of a scan are repeated, out of order or out of bounds.', {
      interval,
      rows,
    });
  }
  for (const address of keys) {
    const answer = rows.find(({ key }) => key === address.key)?.revision ?? 0;
    session.record(operation, startMs, {
      type: 'read',
      read: { kind: 'head', ...address },
      freshness,
      answer,
    });
  }
}

/** Returns whether the statement was answered. */
export async function select(session: Session, request: RequestFor<'select'>): Promise<boolean> {
  const { operation, freshness, paging } = request;
  const startMs = session.clock.nowMs();
  const { consistency = 'strong', ...bounds } = freshness;
  const statement = {
    ...toStatement(session, selectToSql(request.select), paging),
    ...bounds,
    consistency: Consistency[consistency],
  };
  const pages: StatementPage[] = [];
  for (let failures = 0; pages.length === 0 || pages.at(-1)?.cursor !== undefined;) {
    if (pages.length > 0) await session.clock.sleep(paging?.pauseMs ?? 0);
    const page = await session.attempt(
      session.client.statements.page({ ...statement, cursor: pages.at(-1)?.cursor }),
    );
    if (!(page instanceof HoldfastError)) pages.push(page);
    else if (pages.length === 0 || ++failures === PAGE_ATTEMPTS_MAX) return false;
  }
  const [{ revision }] = pages;
  const answer = pages.flatMap(({ rows }) => rows.map((row): unknown => JSON.parse(row)));
  if (freshness.revision === undefined && consistency === 'strong') session.knowledge.sawRevision(revision);
  session.record(operation, startMs, {
    type: 'read',
    read: { kind: 'select', ...request.select },
    freshness,
    revision,
    answer,
  });
  requireOneRevision(request, pages);
  return true;
}

export function toStatement(
  session: Session,
  { text, parameters }: Sql,
  paging: Paging | undefined,
): StatementRequest {
  return {
    text,
    parameters: parameters.map((value) => JSON.stringify(value)),
    rowsMax: paging?.pageSize,
    ...session.call,
  };
}
