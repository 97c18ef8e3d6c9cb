import { type Client, HoldfastError, type Operation } from '@holdfast/client';
import { decodeUtf8, utf8 } from '@holdfast/io';
import { Condition, OpKind } from '@holdfast/wire';

/** The state of a key. Without a value, the revision is 0 or that of its deletion. */
export interface Register {
  readonly value: string | undefined;
  readonly revision: number;
}

/** A way to read and write the keys of the default keyspace. Every method throws `HoldfastError`. */
export interface RegisterAccess {
  /** Undefined: the read has failed for a reason that is expected. */
  get(key: string, deadlineMs: number): Promise<Register | undefined>;
  /**
   * @param condition the key must have no value, or this revision; otherwise the error is `HF_PRECONDITION_FAILED`
   * @returns the revision of the write
   */
  put(key: string, value: string, deadlineMs: number, condition?: 'absent' | number): Promise<number>;
  /** @returns the revision of the deletion */
  delete(key: string, deadlineMs: number): Promise<number>;
}

/** Single operations of the client library. @param reads further options of each read */
export function accessByKey(client: Client, reads: Pick<Operation, 'consistency'> = {}): RegisterAccess {
  const keyspace = 'default';
  return {
    async get(key, deadlineMs) {
      const request = { kind: OpKind.get, keyspace, key: utf8(key), deadlineMs, ...reads };
      const { found, value, revision } = await client.execute(request);
      return { value: found ? decodeUtf8(value) : undefined, revision };
    },
    async put(key, value, deadlineMs, condition) {
      const { revision } = await client.execute({
        kind: OpKind.put,
        keyspace,
        key: utf8(key),
        value: utf8(value),
        deadlineMs,
        ...(condition === 'absent' && { condition: Condition.absent }),
        ...(typeof condition === 'number' && { condition: Condition.revisionEquals, revision: condition }),
      });
      return revision;
    },
    async delete(key, deadlineMs) {
      return (await client.execute({ kind: OpKind.delete, keyspace, key: utf8(key), deadlineMs })).revision;
    },
  };
}

/** The field of a document that repeats its key. */
export const NAME_FIELD = 'register_name';
const BY_NAME = `SELECT _revision AS revision, content AS value FROM default WHERE ${NAME_FIELD} = $1`;

/** Documents that repeat their key in {@link NAME_FIELD}. @param isQueried they are read by a query for that field */
export function accessDocuments(client: Client, isQueried: boolean): RegisterAccess {
  const documents = client.keyspace<{ readonly content: string }>('default');
  const query = async (key: string, deadlineMs: number): Promise<Register | undefined> => {
    try {
      const rows = await client.query<Register>(BY_NAME, [key], { deadlineMs }).all();
      if (rows.length > 1) throw new Error(`${rows.length} rows have the name ${key}`);
      return rows.at(0) ?? { value: undefined, revision: 0 };
    } catch (error) {
      // Some runs keep old versions for less time than a query can take.
      if (error instanceof HoldfastError && error.code === 'HF_COMPACTED') return undefined;
      throw error;
    }
  };
  return {
    ...accessByKey(client),
    async get(key, deadlineMs) {
      if (isQueried) return query(key, deadlineMs);
      const item = await documents.get(key, { deadlineMs });
      return { value: item?.value.content, revision: item?.revision ?? 0 };
    },
    async put(key, content, deadlineMs, condition) {
      const document = { [NAME_FIELD]: key, content };
      if (condition === undefined) return (await documents.set(key, document, { deadlineMs })).revision;
      const expected = condition === 'absent' ? { ifAbsent: true } : { ifRevision: condition };
      const result = await documents.compareAndSet(key, document, { ...expected, deadlineMs });
      if (!result.swapped) throw new HoldfastError('HF_PRECONDITION_FAILED');
      return result.revision;
    },
  };
}
