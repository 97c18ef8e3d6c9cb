import { fdatasyncSync } from 'node:fs';
import { writeFullySync } from './positional-io.ts';

/** Performs every `write(.., sync = true)` of a `FileDisk`. */
export interface SyncedWriter {
  /**
   * Writes the chunks one after the other and makes bytes and size of the file durable. The chunks must not change
   * until the promise settles. Errors have the system's `code`; `syscall` is `fdatasync` when the write succeeded and
   * the sync failed.
   */
  write(fd: number, chunks: readonly Uint8Array[], offset: number): Promise<void>;
}

/**
 * Writes and syncs on the calling thread, which blocks. For programs that have nothing else to do meanwhile: waking two
 * threads costs as much as the disk itself (ADR 0014).
 */
export class BlockingWriter implements SyncedWriter {
  write(fd: number, chunks: readonly Uint8Array[], offset: number): Promise<void> {
    return new Promise((resolve) => {
      for (const chunk of chunks) {
        writeFullySync(fd, chunk, 0, chunk.length, offset);
        offset += chunk.length;
      }
      fdatasyncSync(fd);
      resolve();
    });
  }
}
