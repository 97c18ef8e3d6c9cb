import { compareBytes, EMPTY_BYTES, equalBytes } from '@holdfast/io';
import {
  decodeComparison,
  decodeExchange,
  encodeExchange,
  encodeVerdict,
  HoldfastError,
  StoredRowsBuilder,
  StoredRowsReader,
} from '@holdfast/wire';
import type { LeaderlessKeyspace } from './keyspace-replicas.ts';
import type { KeyspaceVersions } from './keyspace-versions.ts';
import { EXCHANGED_BYTES } from './pair-comparison.ts';

type Replica = Pick<LeaderlessKeyspace, 'versions' | 'replication'>;

/**
 * Answers a `Comparison`.
 * @param begin called before a comparison that determines what is settled
 * @throws HoldfastError `HF_CONFLICT` when this one would not count a new replica, or one that has left
 */
export async function compareVersions(
  { versions, replication }: Replica,
  content: Uint8Array,
  begin: (versions: KeyspaceVersions, upTo: number) => Promise<void>,
): Promise<Uint8Array> {
  const { horizon, upTo, places, intervals } = decodeComparison(content);
  if (upTo > 0 && places !== replication.placesGiven) throw new HoldfastError('HF_CONFLICT');
  if (upTo > 0) await begin(versions, upTo);
  await versions.raiseHorizon(horizon);
  await versions.refresh();
  const differing = intervals.flatMap((interval, i) =>
    versions.digests.sumInterval(interval)?.equals(interval.sum) === true ? [] : [i],
  );
  return encodeVerdict({ horizon: versions.horizon, differing });
}

/**
 * Answers a `VersionExchange`. Rows with a value: the sender needs them. Rows without: this replica needs them.
 * @throws HoldfastError `HF_CONFLICT` when one of the two has removed more than the other
 */
export async function exchangeVersions(versions: KeyspaceVersions, content: Uint8Array): Promise<Uint8Array> {
  const { horizon, start, end, rows } = decodeExchange(content);
  if (horizon !== versions.horizon) throw new HoldfastError('HF_CONFLICT');
  const theirs = new StoredRowsReader(rows);
  const differing = new StoredRowsBuilder();
  let hasTheirs = theirs.next();
  let reached: Uint8Array = EMPTY_BYTES;
  await versions.visit({ start, end }, (key, revision, stored) => {
    while (hasTheirs && compareBytes(theirs.key, key) < 0) {
      differing.add(theirs.key, undefined, 0);
      hasTheirs = theirs.next();
    }
    if (differing.byteLength >= EXCHANGED_BYTES) {
      reached = key.slice();
      return false;
    }
    const isSame = hasTheirs && compareBytes(theirs.key, key) === 0;
    const known = isSame ? theirs.revision : 0;
    const isEqualState = versions.merges && isSame && equalBytes(theirs.value, stored());
    if (isSame) hasTheirs = theirs.next();
    if (versions.merges ? !isEqualState : known < revision) differing.add(key, stored(), revision);
    else if (!versions.merges && known > revision) differing.add(key, undefined, revision);
    return true;
  });
  while (reached.length === 0 && hasTheirs) {
    differing.add(theirs.key, undefined, 0);
    hasTheirs = theirs.next();
  }
  return encodeExchange({ horizon, start: EMPTY_BYTES, end: reached, rows: differing.bytes });
}

/** Takes the versions that this replica has lacked. @throws HoldfastError `HF_CONFLICT` as in {@link exchangeVersions} */
export async function repairVersions(versions: KeyspaceVersions, content: Uint8Array): Promise<void> {
  const { horizon, rows } = decodeExchange(content);
  if (!(await versions.repair(rows, horizon))) throw new HoldfastError('HF_CONFLICT');
}

/** @throws HoldfastError `HF_CONFLICT` when this replica has received earlier versions during the comparison */
export async function settleVersions({ versions, replication }: Replica, content: Uint8Array): Promise<void> {
  const { upTo, places } = decodeComparison(content);
  if (!versions.watch.isCalm(upTo) || places !== replication.placesGiven)
    throw new HoldfastError('HF_CONFLICT');
  await versions.raiseHorizon(upTo);
}
