import { describeChangeError, describeError, RequestError } from '../api/request.ts';
import { changes } from '../api/resource.ts';
import { rememberKeyspaces } from '../keyspaces/keyspaces.ts';
import { quantity } from '../parts/format.ts';
import { ask } from '../parts/question.tsx';
import { deleteValue } from './gateway.ts';
import { shownKey } from './key-name.ts';
import type { Row } from './rows.ts';

/** Asks, and deletes those rows of a strong keyspace that have not changed. @returns what was not deleted and why, or nothing */
export async function deleteRows(keyspace: string, rows: readonly Row[]): Promise<string> {
  const checkKeyspace = rememberKeyspaces(keyspace);
  const named = rows.flatMap(({ key, revision }) => (key === undefined ? [] : [{ key, revision }]));
  const isMeant = await ask({
    title: `Delete ${quantity(named.length, 'row')}?`,
    text: 'Each row is deleted by itself, and only if it is still the one shown here.',
    code: named.map(({ key }) => shownKey(key)).join('\n'),
    action: 'Delete',
  });
  if (!isMeant) return '';
  try {
    await checkKeyspace((name) => name === keyspace);
  } catch (error) {
    return `Not deleted: ${describeError(error)}`;
  }
  const deletions = named.map(async ({ key, revision }) => {
    try {
      await deleteValue(keyspace, key, { ifRevision: revision, context: undefined });
      return [];
    } catch (error) {
      const hasChanged = error instanceof RequestError && error.status === 412;
      return [
        `${shownKey(key)}: ${hasChanged ? 'it has changed since you read it.' : describeChangeError(error)}`,
      ];
    }
  });
  const failures = (await Promise.all(deletions)).flat();
  changes.value++;
  if (failures.length === 0) return '';
  return `Deleted ${named.length - failures.length} of ${quantity(named.length, 'row')}. The first failure is ${failures[0]}`;
}
