import { copyBytes, EMPTY_BYTES } from '@holdfast/io';
import { Encoding } from 'flatbuffers';
import { buildTable, openTable, toText, toU53 } from './control-codec.ts';
import { MAINTENANCE_REQUEST } from './generated/layout.ts';
import { MaintenanceRequest as RequestTable } from './generated/maintenance-request.ts';
import { ProtocolError } from './holdfast-error.ts';

/** The value of an operation of the kind `maintenance`. The responses are in `maintenance-response.ts` and `replica-report.ts`. */
export type MaintenanceRequest =
  /** Returns the `IndexProgress` of each index of the keyspace in the range. */
  | { readonly kind: 'indexes' }
  /**
   * `verify` compares an index with the rows, and returns an `IndexVerification`. `claims` returns the values that rows
   * have in a unique index, as a `ClaimPage`. `from` is `next` of the previous response, and empty at first.
   */
  | { readonly kind: 'verify' | 'claims'; readonly index: number; readonly from: Uint8Array }
  /** Returns a `RowDigest` of the rows from the key of the operation on, for comparison with other replicas. */
  | { readonly kind: 'digest' }
  /** Compacts the files with the rows, unless a compaction with this name has begun. Returns whether it has ended. */
  | { readonly kind: 'compact'; readonly name: string }
  /** For replicas of leaderless keyspaces: returns a `ReplicaReport`. */
  | { readonly kind: 'report' }
  /** Likewise: compares all versions with the other replicas. Returns how many some replica lacked. */
  | { readonly kind: 'repair' }
  /**
   * Returns the `DataSize` of the keyspace in the range, or that of an index unless `index` is 0. It is empty unless the key of the
   * operation is the first one that the range has of the keyspace. The more `ranges` the sender adds up, the less each reads.
   */
  | { readonly kind: 'size'; readonly index: number; readonly ranges: number }
  | EntryRequest;

/**
 * For the replica of a range on one node, about an entry of its log. Each returns an `EntryStatus`. After `fence-entry`, the
 * replica never applies the entry, not even after a restart. After `skip-entry`, which needs that fence, it continues behind it.
 */
export interface EntryRequest {
  readonly kind: 'inspect-entry' | 'fence-entry' | 'skip-entry';
  readonly entry: number;
}

/** In the order of their numbers, which begin at 1 and are part of the protocol. */
export const MAINTENANCE_KINDS = [
  'indexes',
  'verify',
  'claims',
  'digest',
  'compact',
  'report',
  'repair',
  'inspect-entry',
  'fence-entry',
  'skip-entry',
  'size',
] as const;

/** The name of a compaction is cut to this length. */
const NAME_CHARS_MAX = 128;
/** A UTF-16 code unit needs at most three bytes of UTF-8. */
const NAME_BYTES_MAX = 3 * NAME_CHARS_MAX;

export function encodeMaintenanceRequest(request: MaintenanceRequest): Uint8Array {
  return buildTable((builder) => {
    const position = 'from' in request ? builder.createByteVector(request.from) : 0;
    const name = 'name' in request ? builder.createString(request.name.slice(0, NAME_CHARS_MAX)) : 0;
    const kind = MAINTENANCE_KINDS.indexOf(request.kind) + 1;
    const index = 'index' in request ? request.index : 0;
    const entry = BigInt('entry' in request ? request.entry : 0);
    return RequestTable.createMaintenanceRequest(
      builder,
      kind,
      index,
      position,
      name,
      entry,
      'ranges' in request ? request.ranges : 0,
    );
  });
}

/** @throws ProtocolError */
export function readMaintenanceRequest(bytes: Uint8Array): MaintenanceRequest {
  const table = RequestTable.getRootAsMaintenanceRequest(openTable(bytes, MAINTENANCE_REQUEST));
  const kind = MAINTENANCE_KINDS.find((_, i) => i + 1 === table.kind());
  switch (kind) {
    case undefined:
      throw new ProtocolError('malformed', `maintenance of kind ${table.kind()}`);
    case 'verify':
    case 'claims':
      return { kind, index: table.indexId(), from: copyBytes(table.positionArray() ?? EMPTY_BYTES) };
    case 'size':
      return { kind, index: table.indexId(), ranges: table.ranges() };
    case 'compact':
      return { kind, name: toText(table.name(Encoding.UTF8_BYTES), NAME_BYTES_MAX, 'name') };
    case 'inspect-entry':
    case 'fence-entry':
    case 'skip-entry':
      return { kind, entry: toU53(table.entry(), 'entry') };
    default:
      return { kind };
  }
}
