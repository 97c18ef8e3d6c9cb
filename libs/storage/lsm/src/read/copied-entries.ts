import type { Cursor } from './cursor.ts';

/** An entry with its own memory. */
export interface CopiedEntry {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly revision: number;
}

/** Copies of the entries of a cursor. @param open called for the first entry; the cursor is closed after the last */
export async function* copiedEntries(open: () => Cursor): AsyncGenerator<CopiedEntry, void, void> {
  const cursor = open();
  try {
    while (cursor.next() || (await cursor.load())) {
      yield { key: cursor.key.slice(), value: cursor.value.slice(), revision: cursor.revision };
    }
  } finally {
    cursor.close();
  }
}
