import { copyBytes } from '@holdfast/io';
import { type Builder, Encoding } from 'flatbuffers';
import { buildTable, openTable, toText, toU53 } from './control-codec.ts';
import { ClaimPage as ClaimPageTable } from './generated/claim-page.ts';
import { Claim as ClaimTable } from './generated/claim.ts';
import { CompactionStatus } from './generated/compaction-status.ts';
import { DataSize as SizeTable } from './generated/data-size.ts';
import { EntryStatus as EntryTable } from './generated/entry-status.ts';
import { IndexProgress as ProgressTable } from './generated/index-progress.ts';
import { IndexStates } from './generated/index-states.ts';
import { IndexVerification as VerificationTable } from './generated/index-verification.ts';
import {
  CLAIM_PAGE,
  COMPACTION_STATUS,
  DATA_SIZE,
  ENTRY_STATUS,
  INDEX_STATES,
  INDEX_VERIFICATION,
  REPAIR_RESULT,
  ROW_DIGEST,
} from './generated/layout.ts';
import { RepairResult } from './generated/repair-result.ts';
import { RowDigest as DigestTable } from './generated/row-digest.ts';
import { RowKey } from './generated/row-key.ts';
import { ProtocolError } from './holdfast-error.ts';
import { VALUE_BYTES_MAX } from './limits.ts';

/** In the order of their numbers, which begin at 0 and are part of the protocol. */
export const INDEX_STATE_NAMES = ['building', 'claiming', 'ready', 'dropping', 'failed'] as const;

/** The state of an index in one range. */
export interface IndexProgress {
  readonly id: number;
  /** `claiming`: the entries are complete, and the build of a unique index looks for rows with equal values. */
  readonly state: (typeof INDEX_STATE_NAMES)[number];
  /** Rows that the build has processed. */
  readonly rows: number;
  /** Why the build has failed. */
  readonly reason?: string | undefined;
}

/** One step of the comparison of an index with the rows. */
export interface IndexVerification {
  readonly rows: number;
  readonly entries: number;
  /** Keys of rows with a missing entry. */
  readonly missing: readonly Uint8Array[];
  /** Keys of rows in entries that should not exist. */
  readonly foreign: readonly Uint8Array[];
  /** Start of the next step; undefined after the last one. */
  readonly next: Uint8Array | undefined;
}

/** The claims that some rows need in a unique index. */
export interface ClaimPage {
  /** The user keys of the claim and of its row. */
  readonly claims: readonly { readonly key: Uint8Array; readonly row: Uint8Array }[];
  /** Start of the next page; undefined after the last one. */
  readonly next: Uint8Array | undefined;
}

/** A checksum over rows. Replicas with the same rows at a revision return the same one. */
export interface RowDigest {
  readonly rows: number;
  readonly bytes: number;
  /** CRC-32 of revisions, keys and values. */
  readonly checksum: number;
  /** Start of the next digest; undefined after the last row. */
  readonly next: Uint8Array | undefined;
}

export function encodeIndexStates(indexes: readonly IndexProgress[]): Uint8Array {
  return buildTable((builder) => {
    const tables = indexes.map(({ id, state, rows, reason }) => {
      const text = reason === undefined ? 0 : builder.createString(reason);
      return ProgressTable.createIndexProgress(
        builder,
        id,
        INDEX_STATE_NAMES.indexOf(state),
        BigInt(rows),
        text,
      );
    });
    return IndexStates.createIndexStates(builder, IndexStates.createIndexesVector(builder, tables));
  });
}

/** @throws ProtocolError */
export function readIndexStates(bytes: Uint8Array): readonly IndexProgress[] {
  const table = IndexStates.getRootAsIndexStates(openTable(bytes, INDEX_STATES));
  return Array.from({ length: table.indexesLength() }, (_, i) => {
    const index = table.indexes(i)!;
    const state = INDEX_STATE_NAMES.at(index.state());
    if (state === undefined) throw new ProtocolError('malformed', `index state ${index.state()}`);
    const reason = toText(index.reason(Encoding.UTF8_BYTES), VALUE_BYTES_MAX, 'reason') || undefined;
    return { id: index.indexId(), state, rows: toU53(index.rows(), 'rows'), reason };
  });
}

export function encodeIndexVerification({
  rows,
  entries,
  missing,
  foreign,
  next,
}: IndexVerification): Uint8Array {
  return buildTable((builder) => {
    const createKey = (key: Uint8Array): number =>
      RowKey.createRowKey(builder, builder.createByteVector(key));
    return VerificationTable.createIndexVerification(
      builder,
      rows,
      entries,
      VerificationTable.createMissingVector(builder, missing.map(createKey)),
      VerificationTable.createForeignVector(builder, foreign.map(createKey)),
      createNext(builder, next),
    );
  });
}

/** The keys of rows are views of `bytes`. @throws ProtocolError */
export function readIndexVerification(bytes: Uint8Array): IndexVerification {
  const table = VerificationTable.getRootAsIndexVerification(openTable(bytes, INDEX_VERIFICATION));
  return {
    rows: table.rows(),
    entries: table.entries(),
    missing: Array.from({ length: table.missingLength() }, (_, i) => table.missing(i)!.keyArray()!),
    foreign: Array.from({ length: table.foreignLength() }, (_, i) => table.foreign(i)!.keyArray()!),
    next: readNext(table),
  };
}

export function encodeClaimPage({ claims, next }: ClaimPage): Uint8Array {
  return buildTable((builder) => {
    const tables = claims.map(({ key, row }) =>
      ClaimTable.createClaim(builder, builder.createByteVector(key), builder.createByteVector(row)),
    );
    const vector = ClaimPageTable.createClaimsVector(builder, tables);
    return ClaimPageTable.createClaimPage(builder, vector, createNext(builder, next));
  });
}

/** The keys of claims and rows are views of `bytes`. @throws ProtocolError */
export function readClaimPage(bytes: Uint8Array): ClaimPage {
  const table = ClaimPageTable.getRootAsClaimPage(openTable(bytes, CLAIM_PAGE));
  const claims = Array.from({ length: table.claimsLength() }, (_, i) => {
    const claim = table.claims(i)!;
    return { key: claim.keyArray()!, row: claim.rowArray()! };
  });
  return { claims, next: readNext(table) };
}

export function encodeRowDigest({ rows, bytes, checksum, next }: RowDigest): Uint8Array {
  return buildTable((builder) =>
    DigestTable.createRowDigest(builder, rows, bytes, checksum, createNext(builder, next)),
  );
}

/** @throws ProtocolError */
export function readRowDigest(bytes: Uint8Array): RowDigest {
  const table = DigestTable.getRootAsRowDigest(openTable(bytes, ROW_DIGEST));
  return { rows: table.rows(), bytes: table.bytes(), checksum: table.checksum(), next: readNext(table) };
}

/** An estimate of the current rows of a keyspace or an index. */
export interface DataSize {
  /** Without deleted and expired rows, and old versions. */
  readonly rows: number;
  /** Of their keys and values, before compression and replication. */
  readonly bytes: number;
}

export function encodeDataSize({ rows, bytes }: DataSize): Uint8Array {
  return buildTable((builder) => SizeTable.createDataSize(builder, BigInt(rows), BigInt(bytes)));
}

/** @throws ProtocolError */
export function readDataSize(bytes: Uint8Array): DataSize {
  const table = SizeTable.getRootAsDataSize(openTable(bytes, DATA_SIZE));
  return { rows: toU53(table.rows(), 'rows'), bytes: toU53(table.bytes(), 'bytes') };
}

export function encodeCompactionStatus(hasEnded: boolean): Uint8Array {
  return buildTable((builder) => CompactionStatus.createCompactionStatus(builder, hasEnded));
}

/** Whether the compaction has ended. @throws ProtocolError */
export function readCompactionStatus(bytes: Uint8Array): boolean {
  return CompactionStatus.getRootAsCompactionStatus(openTable(bytes, COMPACTION_STATUS)).hasEnded();
}

/** What a replica has done with an entry of its log. */
export interface EntryStatus {
  /** Index of the last entry that it has applied. */
  readonly applied: number;
  /** Index of the entry at which an exception has stopped it; 0: none has. */
  readonly stoppedAt: number;
  /**
   * It has applied the entry, or cannot rule out that it did before its last restart, or the entry is the part of transactions
   * that other ranges have applied.
   */
  readonly mayHaveApplied: boolean;
  /** The voters and learners of the range, as far as it has applied their changes. */
  readonly members: readonly number[];
}

export function encodeEntryStatus({ applied, stoppedAt, mayHaveApplied, members }: EntryStatus): Uint8Array {
  return buildTable((builder) => {
    const nodes = EntryTable.createMembersVector(builder, [...members]);
    return EntryTable.createEntryStatus(builder, BigInt(applied), BigInt(stoppedAt), mayHaveApplied, nodes);
  });
}

/** @throws ProtocolError */
export function readEntryStatus(bytes: Uint8Array): EntryStatus {
  const table = EntryTable.getRootAsEntryStatus(openTable(bytes, ENTRY_STATUS));
  return {
    applied: toU53(table.applied(), 'applied'),
    stoppedAt: toU53(table.stoppedAt(), 'stopped_at'),
    mayHaveApplied: table.mayHaveApplied(),
    members: Array.from({ length: table.membersLength() }, (_, i) => table.members(i) ?? 0),
  };
}

export function encodeRepairResult(differences: number): Uint8Array {
  return buildTable((builder) => RepairResult.createRepairResult(builder, BigInt(differences)));
}

/** How many versions some replica lacked. @throws ProtocolError */
export function readRepairResult(bytes: Uint8Array): number {
  return toU53(
    RepairResult.getRootAsRepairResult(openTable(bytes, REPAIR_RESULT)).differences(),
    'differences',
  );
}

/** The offset 0 leaves the field out. */
function createNext(builder: Builder, next: Uint8Array | undefined): number {
  return next === undefined ? 0 : builder.createByteVector(next);
}

function readNext(table: { nextArray(): Uint8Array | null }): Uint8Array | undefined {
  const next = table.nextArray();
  return next === null ? undefined : copyBytes(next);
}
