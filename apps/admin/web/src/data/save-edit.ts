import { describeError, RequestError } from '../api/request.ts';
import { findValueKind, isStrong } from '../keyspaces/keyspaces.ts';
import { formatDuration } from '../parts/form-values.ts';
import { describeDuplicate } from './describe-duplicate.ts';
import { readValues, staleKeys, type StoredValue, writeValue } from './gateway.ts';
import type { KeyName } from './key-name.ts';
import { type Conflict, mergeEdit, type Resolution, type Version } from './merge-edit.ts';
import type { NewValue } from './new-value.ts';
import { decodeText } from './value-forms.ts';

/** How often an edit is merged with a row that other writers keep changing. */
const MERGES_MAX = 5;

export interface Edit {
  readonly keyspace: string;
  readonly key: KeyName;
  /** What the user has begun with; undefined for an insert. */
  readonly before: Version | undefined;
  readonly mine: NewValue;
  /** `before` is not the exact text of its revision, so `mine` must not replace that. */
  readonly isApproximate?: boolean;
}

export function toVersion({ bytes, contentType, revision }: StoredValue): Version {
  return { text: decodeText(bytes) ?? `(binary value of revision ${revision})`, contentType };
}

/**
 * Saves the user's changes and keeps those of other writers. In a strong keyspace, every write is conditional on the revision that it
 * was merged with. With concurrent values, its context replaces only what was shown. Where the last write wins, the row is read just before it is
 * written, which can miss a write: the caller must have the user's consent to that.
 *
 * @returns the conflicts that have prevented it @throws RequestError
 */
export async function saveEdit(edit: Edit, resolution?: Resolution): Promise<readonly Conflict[]> {
  const { keyspace, key, before, mine } = edit;
  const hasConditions = isStrong(keyspace);
  const detectsChanges = hasConditions || findValueKind(keyspace) === 'concurrent';
  if (detectsChanges && edit.isApproximate !== true && (await writeIfUnchanged(edit, mine))) return [];
  staleKeys.add(key.base64url);
  for (let merges = 0; merges < MERGES_MAX; merges++) {
    const values = await readValues(keyspace, key).catch((error: unknown) => {
      throw notSaved(describeError(error));
    });
    const stored = values.at(0);
    const { conflicts, merged } = mergeEdit(before, mine, stored && toVersion(stored), resolution);
    if (conflicts.length > 0 || merged === undefined) return conflicts;
    if (stored === undefined && mine.ttl === 'keep') {
      // Only the editor of a whole row has a field for the expiry.
      const advice =
        edit.isApproximate === true
          ? 'Use “Insert row” to store it again'
          : 'Set “Expires after” to a duration or never';
      throw notSaved(`the row is gone, so there is no expiry to keep. ${advice}.`);
    }
    const ifRevision = hasConditions ? (stored?.revision ?? '0') : undefined;
    if (await writeIfUnchanged(edit, { ...mine, ...merged, ifRevision })) return [];
  }
  throw notSaved('other writers keep changing this row. Save again.');
}

async function writeIfUnchanged({ keyspace, key }: Edit, value: NewValue): Promise<boolean> {
  try {
    await writeValue(keyspace, key, value);
    return true;
  } catch (error) {
    if (!(error instanceof RequestError)) throw error;
    if (error.status === 412) return false;
    const maxMs = /\bttl must be a duration.* (\d+) ms$/.exec(error.message)?.[1];
    if (maxMs !== undefined)
      throw notSaved(
        `“Expires after” must be never, or a duration such as 15m of at most ${formatDuration(Number(maxMs))}.`,
      );
    const fields = error.conflict && (await describeDuplicate(error.conflict, value.text));
    throw fields === undefined ? error : notSaved(`${fields}. ${error.message}`);
  }
}

function notSaved(detail: string): RequestError {
  return new RequestError(0, { title: 'Not saved', detail, outcome: 'not_applied' });
}
