import type {
  DeleteRangeOperation,
  Exact,
  GrantedRows,
  KeySpan,
  OperationWithout,
  OpResult,
  ReadFields,
  ScanOperation,
} from '@holdfast/client';
import { compareBytes, EMPTY_BYTES } from '@holdfast/io';
import { Consistency, HoldfastError, OpKind } from '@holdfast/wire';
import type { StoreClient } from '../store-client.ts';

type PageOperation = Exact<ScanOperation | DeleteRangeOperation>;

const ANY_KEY = Uint8Array.of(0);

/** Intervals of one keyspace that a caller has been granted, for the pages of one request. Each page must stay within one of them. */
export class GrantedKeys {
  /** In order. Undefined: all keys. */
  readonly intervals: readonly KeySpan[] | undefined;
  readonly #client: Pick<StoreClient, 'execute'>;
  readonly #tenant: number;
  readonly #kind: PageOperation['kind'];
  readonly #keyspace: GrantedRows['keyspace'];

  constructor(
    client: Pick<StoreClient, 'execute'>,
    tenant: number,
    kind: PageOperation['kind'],
    { keyspace, keys }: GrantedRows,
  ) {
    this.intervals = keys;
    this.#client = client;
    this.#tenant = tenant;
    this.#kind = kind;
    this.#keyspace = keyspace;
  }

  /** @throws HoldfastError `HF_FORBIDDEN` for another kind or other keys than those that were granted */
  async execute(page: OperationWithout<'keyspace', PageOperation>): Promise<OpResult> {
    const { kind, key, endKey = EMPTY_BYTES } = page;
    const contains = ({ start, end }: KeySpan): boolean =>
      compareBytes(start, key) <= 0 &&
      (end.length === 0 || (endKey.length > 0 && compareBytes(endKey, end) <= 0));
    if (kind !== this.#kind || this.intervals?.some(contains) === false)
      throw new HoldfastError('HF_FORBIDDEN');
    return this.#client.execute({ ...page, keyspace: this.#keyspace, tenant: this.#tenant });
  }

  /** The revision that a scan from `key` on would show. It discloses no row. */
  async findRevision(key: Uint8Array, level: ReadFields, deadlineMs: number): Promise<number> {
    const probe = {
      kind: OpKind.scan,
      keyspace: this.#keyspace,
      key,
      limit: 1,
      keysOnly: true,
      pinned: true,
    };
    return (await this.#client.execute({ ...probe, ...level, deadlineMs, tenant: this.#tenant })).revision;
  }

  /** Asks any replica. Without a response, it passes. @throws HoldfastError `HF_KEYSPACE_NOT_FOUND` */
  async checkKeyspaceExists(deadlineMs: number): Promise<void> {
    const probe = {
      kind: OpKind.getRevision,
      keyspace: this.#keyspace,
      key: ANY_KEY,
      consistency: Consistency.eventual,
    };
    try {
      await this.#client.execute({ ...probe, deadlineMs });
    } catch (error) {
      if (error instanceof HoldfastError && error.code === 'HF_KEYSPACE_NOT_FOUND') throw error;
    }
  }
}
