import type { AbortSignalLike } from '@holdfast/client';
import { ahead } from '../ahead.ts';
import type { PartRecord } from './manifest.ts';
import { encodeBlock, partHead, type RowBlock } from './part.ts';
import type { PartSource } from './row-stream.ts';

/** Size of one part in bytes of rows. An interrupted task repeats at most one part per concurrent section. */
export const PART_ROW_BYTES = 64 * 1024 * 1024;
/** Blocks that are compressed at the same time. */
const BLOCKS_AT_ONCE = 3;

/**
 * Writes all `blocks` as one part. The caller ends them after {@link PART_ROW_BYTES}.
 *
 * @param onBlock called when the storage has taken a block
 */
export async function writePart(
  repository: PartSource,
  name: string,
  blocks: AsyncGenerator<RowBlock>,
  signal: AbortSignalLike | undefined,
  onBlock?: (block: RowBlock) => void,
): Promise<PartRecord> {
  const hash = repository.codec.hash();
  let [index, bytes, rows, rowBytes] = [0, 0, 0, 0];
  const seen = (chunk: Uint8Array): Uint8Array => {
    hash.update(chunk);
    bytes += chunk.length;
    return chunk;
  };
  const encoded = ahead(blocks, BLOCKS_AT_ONCE, async (block) => {
    const encodedBlock = await encodeBlock(repository, name, index++, block);
    return { encodedBlock, block };
  });
  const content = async function* (): AsyncGenerator<Uint8Array> {
    yield seen(partHead());
    for await (const { encodedBlock, block } of encoded) {
      yield seen(encodedBlock);
      rows += block.count;
      rowBytes += block.rows.length;
      onBlock?.(block);
    }
  };
  await repository.objects.put(name, content(), signal);
  return { name, bytes, sha256: hash.digest(), rows, rowBytes };
}
