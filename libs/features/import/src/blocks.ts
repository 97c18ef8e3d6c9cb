/**
 * Records that arrive many at a time. They can be iterated one by one, but a chain of {@link mapRecords} passes on whole blocks,
 * because an `await` for each record and link would cost more than the conversions.
 */
export class Blocks<T> implements AsyncIterable<T> {
  readonly blocks: AsyncIterable<readonly T[]>;

  constructor(blocks: AsyncIterable<readonly T[]>) {
    this.blocks = blocks;
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<T> {
    for await (const block of this.blocks) yield* block;
  }
}

/** Any other source gives one record at a time. */
export async function* readBlocks<T>(records: AsyncIterable<T>): AsyncGenerator<readonly T[]> {
  if (records instanceof Blocks) yield* (records as Blocks<T>).blocks;
  else for await (const record of records) yield [record];
}

/** The result can be iterated once. @param convert is called in the order of the records; undefined omits one */
export function mapRecords<T, U>(
  records: AsyncIterable<T>,
  convert: (record: T) => U | undefined,
): Blocks<U> {
  async function* convertBlocks(): AsyncGenerator<readonly U[]> {
    for await (const block of readBlocks(records))
      yield block.map((record) => convert(record)).filter((result) => result !== undefined);
  }
  return new Blocks(convertBlocks());
}
