import { utf8 } from '@holdfast/io';
import { MissingObjectError, type ObjectStore } from '@holdfast/backup';
import { describe, expect, it } from 'vitest';

/** More than one chunk, and more than one part of an upload. */
const LARGE_BYTES = 17 * 1024 * 1024 + 5;

/** The contract of every {@link ObjectStore}. @param open returns an empty one */
export function objectStoreConformance(name: string, open: () => Promise<ObjectStore>): void {
  describe(name, () => {
    it('gives back what was put, whole and in parts', async () => {
      const store = await open();
      await store.put('parts/a', chunks('one ', 'two ', '', 'three'));
      expect(await readText(store.get('parts/a'))).toBe('one two three');
      expect(await readText(store.get('parts/a', { start: 4, end: 7 }))).toBe('two');
      expect(await readText(store.get('parts/a', { start: 8, end: 13 }))).toBe('three');
    });

    it('takes an empty object, and one of unknown length', async () => {
      const store = await open();
      await store.put('parts/empty', chunks());
      expect(await readText(store.get('parts/empty'))).toBe('');
      await store.put('parts/large', large());
      let length = 0;
      let isSame = true;
      for await (const chunk of store.get('parts/large')) {
        for (let i = 0; i < chunk.length; i += 997) isSame &&= chunk[i] === byteAt(length + i);
        length += chunk.length;
      }
      expect([length, isSame]).toEqual([LARGE_BYTES, true]);
    });

    it('replaces an object as a whole', async () => {
      const store = await open();
      await store.put('parts/a', chunks('the longer one'));
      await store.put('parts/a', chunks('short'));
      expect(await readText(store.get('parts/a'))).toBe('short');
    });

    it('keeps what was there when the content fails', async () => {
      const store = await open();
      await store.put('parts/a', chunks('before'));
      await expect(store.put('parts/a', failing())).rejects.toThrow('the source failed');
      await expect(store.put('parts/b', failing())).rejects.toThrow('the source failed');
      expect(await readText(store.get('parts/a'))).toBe('before');
      expect(await namesIn(store, 'parts/')).toEqual(['parts/a']);
    });

    it('lists by prefix, with sizes', async () => {
      const store = await open();
      for (const object of ['parts/b-2', 'parts/a-1', 'parts/b-1', 'manifests/b']) {
        await store.put(object, chunks(object));
      }
      const found = [];
      for await (const object of store.list('parts/b')) found.push(object);
      expect(found.sort((a, b) => a.name.localeCompare(b.name))).toEqual([
        { name: 'parts/b-1', bytes: 9 },
        { name: 'parts/b-2', bytes: 9 },
      ]);
      expect(await namesIn(store, 'parts/')).toEqual(['parts/a-1', 'parts/b-1', 'parts/b-2']);
      expect(await namesIn(store, 'nothing/')).toEqual([]);
    });

    it('says when there is no object', async () => {
      const store = await open();
      await expect(readText(store.get('parts/none'))).rejects.toThrow(MissingObjectError);
      await store.put('parts/a', chunks('x'));
      await store.delete('parts/a');
      await store.delete('parts/a');
      await expect(readText(store.get('parts/a'))).rejects.toThrow(MissingObjectError);
    });

    it('stops when it is told to', async () => {
      const store = await open();
      const abort = new AbortController();
      const endless = async function* (): AsyncGenerator<Uint8Array> {
        for (let i = 0; ; i++) {
          if (i === 3) abort.abort();
          yield new Uint8Array(1024);
          await Promise.resolve();
        }
      };
      await expect(store.put('parts/a', endless(), abort.signal)).rejects.toThrow();
      expect(await namesIn(store, 'parts/')).toEqual([]);
    });
  });
}

async function* chunks(...texts: readonly string[]): AsyncGenerator<Uint8Array> {
  for (const text of texts) yield await Promise.resolve(utf8(text));
}

async function* failing(): AsyncGenerator<Uint8Array> {
  yield await Promise.resolve(utf8('a beginning'));
  throw new Error('the source failed');
}

async function* large(): AsyncGenerator<Uint8Array> {
  const chunkBytes = 1_000_003;
  for (let at = 0; at < LARGE_BYTES; at += chunkBytes) {
    const chunk = new Uint8Array(Math.min(chunkBytes, LARGE_BYTES - at));
    for (let i = 0; i < chunk.length; i++) chunk[i] = byteAt(at + i);
    yield await Promise.resolve(chunk);
  }
}

function byteAt(position: number): number {
  return (position * 31 + (position >>> 11)) & 0xff;
}

async function readText(content: AsyncIterable<Uint8Array>): Promise<string> {
  const decoder = new TextDecoder();
  let text = '';
  for await (const chunk of content) text += decoder.decode(chunk, { stream: true });
  return text;
}

async function namesIn(store: ObjectStore, prefix: string): Promise<string[]> {
  const names = [];
  for await (const { name } of store.list(prefix)) names.push(name);
  return names.sort();
}
