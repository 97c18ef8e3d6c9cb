import { type NodeId, utf8 } from '@holdfast/io';
import {
  decodeReplicaReport,
  encodeClaimPage,
  encodeCompactionStatus,
  encodeDataSize,
  encodeEntryStatus,
  encodeIndexStates,
  encodeIndexVerification,
  encodeRepairResult,
  encodeReplicaReport,
  encodeRowDigest,
  type MaintenanceRequest,
  readClaimPage,
  readCompactionStatus,
  readDataSize,
  readEntryStatus,
  readIndexStates,
  readIndexVerification,
  readRepairResult,
  readRowDigest,
} from '../src/index.ts';

/** A request of each kind, with its response and the reader of that. */
export interface MaintenanceSample {
  readonly request: MaintenanceRequest;
  readonly response: unknown;
  readonly encoded: Uint8Array;
  readonly read: (bytes: Uint8Array) => unknown;
}

function sample<T>(
  request: MaintenanceRequest,
  encode: (response: T) => Uint8Array,
  read: (bytes: Uint8Array) => T,
  response: NoInfer<T>,
): MaintenanceSample {
  return { request, response, encoded: encode(response), read };
}

export const MAINTENANCE_SAMPLES: readonly MaintenanceSample[] = [
  sample({ kind: 'indexes' }, encodeIndexStates, readIndexStates, [
    { id: 3, state: 'building', rows: 2 ** 40 },
    { id: 4, state: 'failed', rows: 0, reason: 'two rows have "ключ"' },
  ]),
  sample({ kind: 'verify', index: 3, from: Uint8Array.of(1, 0xff) }, encodeIndexVerification, readIndexVerification, {
    rows: 10,
    entries: 9,
    missing: [utf8('a'), Uint8Array.of(0xff, 0)],
    foreign: [utf8('z')],
    next: Uint8Array.of(0),
  }),
  sample({ kind: 'claims', index: 4, from: utf8('') }, encodeClaimPage, readClaimPage, {
    claims: [{ key: utf8('ada@example.com'), row: utf8('users/42') }],
    next: undefined,
  }),
  sample({ kind: 'digest' }, encodeRowDigest, readRowDigest, {
    rows: 2,
    bytes: 70,
    checksum: 0xfedc_ba98,
    next: utf8('users/43'),
  }),
  sample({ kind: 'compact', name: 'job-7' }, encodeCompactionStatus, readCompactionStatus, true),
  sample({ kind: 'report' }, encodeReplicaReport, decodeReplicaReport, {
    isComplete: true,
    keys: 12,
    settledMs: 0,
    others: [
      { node: 2 as NodeId, isConnected: true, owedMs: 0, compared: { agoMs: 0, differences: 3, tookMs: 40 } },
      { node: 3 as NodeId, isConnected: false },
    ],
  }),
  sample({ kind: 'repair' }, encodeRepairResult, readRepairResult, 5),
  ...(['inspect-entry', 'fence-entry', 'skip-entry'] as const).map((kind) =>
    sample({ kind, entry: 2 ** 33 }, encodeEntryStatus, readEntryStatus, {
      applied: 2 ** 33 - 1,
      stoppedAt: 2 ** 33,
      mayHaveApplied: true,
      members: [1, 2, 3],
    }),
  ),
  sample({ kind: 'size', index: 3, ranges: 2000 }, encodeDataSize, readDataSize, { rows: 336_776, bytes: 2 ** 40 }),
];
