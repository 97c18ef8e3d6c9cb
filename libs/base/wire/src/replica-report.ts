import type { NodeId } from '@holdfast/io';
import { buildTable, openTable, toU53 } from './control-codec.ts';
import { REPLICA_REPORT } from './generated/layout.ts';
import { OtherReplica as OtherTable } from './generated/other-replica.ts';
import { ReplicaReport as ReportTable } from './generated/replica-report.ts';

/** What a replica of a leaderless keyspace reports about itself and the others. Times are milliseconds before the response. */
export interface ReplicaReport {
  /** It has had everything that the others had. Until then it serves no reads. */
  readonly isComplete: boolean;
  /** With deleted ones of which a record is kept. */
  readonly keys: number;
  /** Every replica has everything that was written before; undefined: not known yet. */
  readonly settledMs?: number | undefined;
  readonly others: readonly OtherReplica[];
}

/** Another replica, as the reporting one sees it. */
interface OtherReplica {
  readonly node: NodeId;
  readonly isConnected: boolean;
  /** Since when writes wait for it; undefined: it lacks none that is known. */
  readonly owedMs?: number | undefined;
  /** The last comparison of all versions. Undefined: none since the reporting node has started. */
  readonly compared?:
    | { readonly agoMs: number; readonly differences: number; readonly tookMs: number }
    | undefined;
}

export function encodeReplicaReport({ isComplete, keys, settledMs, others }: ReplicaReport): Uint8Array {
  return buildTable((builder) => {
    const tables = others.map(({ node, isConnected, owedMs, compared }) =>
      OtherTable.createOtherReplica(
        builder,
        node,
        isConnected,
        encodeMs(owedMs),
        encodeMs(compared?.agoMs),
        BigInt(compared?.differences ?? 0),
        encodeMs(compared?.tookMs) ?? 0n,
      ),
    );
    const vector = ReportTable.createOthersVector(builder, tables);
    return ReportTable.createReplicaReport(builder, isComplete, BigInt(keys), encodeMs(settledMs), vector);
  });
}

/** @throws ProtocolError */
export function decodeReplicaReport(bytes: Uint8Array): ReplicaReport {
  const table = ReportTable.getRootAsReplicaReport(openTable(bytes, REPLICA_REPORT));
  return {
    isComplete: table.isComplete(),
    keys: toU53(table.keys(), 'keys'),
    settledMs: readMs(table.settledMs()),
    others: Array.from({ length: table.othersLength() }, (_, i) => readOther(table.others(i)!)),
  };
}

function readOther(table: OtherTable): OtherReplica {
  const agoMs = readMs(table.comparedAgoMs());
  const differences = toU53(table.differences(), 'differences');
  const tookMs = toU53(table.comparisonMs(), 'time');
  return {
    node: table.nodeId() as NodeId,
    isConnected: table.isConnected(),
    owedMs: readMs(table.owedMs()),
    compared: agoMs === undefined ? undefined : { agoMs, differences, tookMs },
  };
}

function encodeMs(ms: number | undefined): bigint | null {
  return ms === undefined ? null : BigInt(Math.round(ms));
}

function readMs(ms: bigint | null): number | undefined {
  return ms === null ? undefined : toU53(ms, 'time');
}
