import { hasCode, OpKind } from '@holdfast/wire';
import { type Call, type Commit } from '../rows/call.ts';
import { Draft } from '../rows/draft.ts';
import type { Place } from '../rows/keys.ts';
import { type AllAttachments, type Attached, findAttached, readAttachments } from './attachments.ts';
import { ENDED_RECORDS, type EndedRecord, readRecordKey, RECORDS, toRow } from './lease-rows.ts';

/**
 * Ends a lease with one transaction, which conflicts with every attachment that was made after the attachments were read.
 *
 * A range refuses a transaction that needs too much work in its indexes. The lease then ends without its keys, and leaves a record
 * for which the reaper deletes them one by one.
 *
 * @param begin returns a transaction with further checks
 */
export async function endLease(
  id: number,
  { head, shards }: AllAttachments,
  attached: readonly Attached[],
  call: Call,
  begin = (): Draft => new Draft(),
): Promise<Commit> {
  const draftEnd = (removed: readonly Attached[]): Draft => {
    const draft = begin().check(head, head.revision);
    for (const row of [toRow(RECORDS, id), head, ...shards]) draft.delete(row);
    for (const each of removed) addRemoval(draft, id, each);
    return draft;
  };
  try {
    return await call.commit(draftEnd(attached));
  } catch (error) {
    if (!hasCode(error, 'HF_BATCH_TOO_LARGE') || error.outcome !== 'not_applied') throw error;
    const record: EndedRecord = { ttlMs: 0, entries: attached.map(({ entry }) => entry) };
    return call.commit(
      draftEnd(attached.filter(({ lock }) => lock !== undefined)).put(toRow(ENDED_RECORDS, id), record),
    );
  }
}

/**
 * Ends a lease, unless it has been renewed since its record had this revision, or has just got another key.
 *
 * @returns whether the record is gone
 */
export async function expireLease(record: Place, revision: number, call: Call): Promise<boolean> {
  const { id, lock, hasEnded } = readRecordKey(record.key);
  const unrenewed = (): Draft => new Draft().check(record, revision).otherwiseGet(record);
  const isGone = ({ succeeded, results }: Commit): boolean => succeeded || !results[0].found;
  if (hasEnded) {
    const { entries = [] } = (await call.read<EndedRecord>(record))?.value ?? {};
    for (const each of await findAttached(id, entries, call))
      await call.restart().commit(addRemoval(new Draft(), id, each));
    return isGone(await call.restart().commit(unrenewed().delete(record)));
  }
  if (lock !== undefined) {
    try {
      return isGone(await call.commit(unrenewed().delete(record).delete(toRow(lock, id))));
    } catch (error) {
      if (!hasCode(error, 'HF_KEYSPACE_NOT_FOUND')) throw error;
      return isGone(await call.commit(unrenewed().delete(record)));
    }
  }
  const attachments = await readAttachments(id, call);
  if (attachments === undefined) return true;
  const attached = await findAttached(id, attachments.entries, call);
  return isGone(await endLease(id, attachments, attached, call, unrenewed));
}

function addRemoval(draft: Draft, lease: number, attached: Attached): Draft {
  if (attached.lock !== undefined) return draft.delete(toRow(attached.lock, attached.token));
  // Unlike a check of its revision, this step does not fail while others keep patching the key.
  draft.success.push({ kind: OpKind.delete, keyspace: attached.keyspace, key: attached.key, lease });
  return draft;
}
