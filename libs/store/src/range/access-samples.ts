import { compareBytes, EMPTY_BYTES, type KeyInterval } from '@holdfast/io';
import { allSteps, type DataRequestReader, isWrite, OpKind, type Transaction } from '@holdfast/wire';
import { toTransaction } from '../base/peers/to-transaction.ts';
import { dataKey } from '../base/tree-keys.ts';
import { OperationSample } from './key-sample.ts';

/** The size of each sample, how many steps of a transaction are sorted, and how many of their keys are kept. */
const SAMPLED = { operations: 256, steps: 128, keys: 16 } as const;
/** The work of a write, in reads of one key. */
const WRITE_WORK = 3;

/** The keys of one operation. */
export interface Access {
  /** Sorted tree keys. Those of a transaction can be outside of the range. */
  readonly keys: readonly Uint8Array[];
  /** For each of the keys, in reads of one key. */
  readonly work: number;
}

/** Where in a range its operations work. Only a range that may have to be split is sampled. */
export class AccessSamples {
  readonly operations: OperationSample<Access>;
  /** The tree keys that each query covers. */
  readonly queries: OperationSample<KeyInterval>;

  constructor(seed: number) {
    this.operations = new OperationSample(seed, SAMPLED.operations);
    this.queries = new OperationSample(seed + 1, SAMPLED.operations);
  }

  count(reader: DataRequestReader, op: number): void {
    const kind = reader.kind(op);
    if (!(kind === OpKind.query ? this.queries : this.operations).isNext()) return;
    const keyspace = reader.keyspaceId(op);
    const key = dataKey(keyspace, reader.key(op));
    if (kind === OpKind.query) {
      const endKey = reader.endKey(op);
      const end = endKey.length === 0 ? dataKey(keyspace + 1, EMPTY_BYTES) : dataKey(keyspace, endKey);
      this.queries.add({ start: key, end });
      return;
    }
    const transaction = toTransaction(reader, op);
    this.operations.add(
      transaction ? toAccess(transaction) : { keys: [key], work: isWrite(kind) ? WRITE_WORK : 1 },
    );
  }

  /** Counts the part of a transaction that another range coordinates. */
  countPart(part: Transaction): void {
    if (this.operations.isNext()) this.operations.add(toAccess(part));
  }
}

/** Keeps the first key, the last one, and some between them. A large transaction is represented by some of its steps. */
function toAccess(transaction: Transaction): Access {
  const [{ checks }, steps] = [transaction, allSteps(transaction)];
  const some = thinOut([...checks, ...steps], SAMPLED.steps).map(({ keyspace, key }) =>
    dataKey(keyspace, key),
  );
  const keys = thinOut(some.sort(compareBytes), SAMPLED.keys);
  const work = steps.reduce((sum, { kind }) => sum + (kind === OpKind.get ? 1 : WRITE_WORK), checks.length);
  return { keys, work: work / Math.max(1, keys.length) };
}

/** The first item, the last one, and others at even distances. */
function thinOut<T>(items: readonly T[], lengthMax: number): T[] {
  const length = Math.min(items.length, lengthMax);
  const stride = (items.length - 1) / Math.max(1, length - 1);
  return Array.from({ length }, (_, i) => items[Math.round(i * stride)]);
}
