import { companionName } from '@holdfast/catalog';
import { EMPTY_BYTES } from '@holdfast/io';
import type { PartSource } from '../format/row-stream.ts';
import type { SystemRows } from '../format/system-rows.ts';
import type { TaskOptions } from '../task.ts';
import { type BackedUpRows, selectedRows } from './backed-up-rows.ts';

/**
 * Warns if the backup has rows in the companion of a keyspace. The restore of one keyspace leaves them behind, because a lock must
 * not come back without its lease.
 */
export async function warnOfCompanion(
  source: PartSource,
  selection: BackedUpRows,
  { keyspaces }: SystemRows,
  { signal, onWarning }: Pick<TaskOptions, 'signal' | 'onWarning'>,
): Promise<void> {
  const keyspace = keyspaces.find(({ name }) => name === companionName(selection.keyspace));
  if (keyspace === undefined) return;
  const rows = selectedRows(source, { ...selection, keyspace, prefix: EMPTY_BYTES }, signal);
  const { done } = await rows.next();
  await rows.return(undefined);
  if (done === true) return;
  onWarning?.(
    `The feeds, schedules, queues, locks and rate limits of ${selection.keyspace.name} in the backup are not restored, and the present ones stay. Only a restore of everything includes them.`,
  );
}
