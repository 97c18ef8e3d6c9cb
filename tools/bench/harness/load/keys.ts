import { Prng, randomPick, utf8 } from '@holdfast/io';
import { KEY_BYTES, VALUE_BYTES } from '../workloads.ts';

/** The keys of a run: random letters, the same for every system, so that each of our ranges gets its share. */
export class Keys {
  /** As text, for protocols of text. */
  readonly names: readonly string[];
  readonly bytes: readonly Uint8Array[];
  /** A different value for each key, because the log would compress equal ones to nothing. */
  readonly values: readonly Uint8Array[];

  constructor(count: number) {
    const random = new Prng(count);
    const names = new Set<string>();
    while (names.size < count) {
      let name = '';
      for (let i = 0; i < KEY_BYTES; i++) name += String.fromCharCode(97 + (random.nextU32() % 26));
      names.add(name);
    }
    this.names = [...names];
    this.bytes = this.names.map((name) => new Uint8Array(Buffer.from(name, 'latin1')));
    this.values = this.names.map(() => randomDocument(random));
  }

  /** The second key of a transaction. Both are among the keys that are written first. */
  partnerOf(key: number): number {
    return (key + (this.count >> 2)) % (this.count >> 1);
  }

  get count(): number {
    return this.names.length;
  }
}

const WORDS = 'order paid shipped open north south gift express small large red blue'.split(' ');

/** A JSON document of {@link VALUE_BYTES}: common member names and words around random ids, as applications have them. */
function randomDocument(random: Prng): Uint8Array {
  const id = (): string => [random.nextU32(), random.nextU32()].map((part) => part.toString(36)).join('');
  const document = {
    id: id(),
    customer: id(),
    status: randomPick(random, WORDS),
    total: (random.nextU32() % 100_000) / 100,
    created_at: new Date(1.7e12 + random.nextU32() * 16).toISOString(),
    items: [{ sku: id(), count: random.nextU32() % 10 }],
    note: '',
  };
  const room = VALUE_BYTES - JSON.stringify(document).length;
  while (document.note.length < room) document.note += `${randomPick(random, WORDS)} ${id()} `;
  return utf8(JSON.stringify({ ...document, note: document.note.slice(0, room) }));
}
