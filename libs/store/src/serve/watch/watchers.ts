import { type KeyInterval, keyText } from '@holdfast/io';
import { IntervalIndex } from './interval-index.ts';
import type { WatcherGroup, Watcher, WatchPort } from './watcher.ts';

/** The watches of one range, by connection and by interval. Watches of the same interval share a {@link WatcherGroup}. */
export class Watchers {
  readonly #shapes = new Map<string, WatcherGroup>();
  readonly #index = new IntervalIndex<WatcherGroup>();
  readonly #byPort = new Map<WatchPort, Map<number, Watcher>>();
  #count = 0;
  #boundBytes = 0;

  get count(): number {
    return this.#count;
  }

  /** Number of connections with watches. */
  get connections(): number {
    return this.#byPort.size;
  }

  /** Total bytes of the watched bounds. */
  get boundBytes(): number {
    return this.#boundBytes;
  }

  shapes(): Iterable<WatcherGroup> {
    return this.#shapes.values();
  }

  *all(): Iterable<Watcher> {
    for (const ofPort of this.#byPort.values()) yield* ofPort.values();
  }

  /** The watches of a connection. */
  of(port: WatchPort): Iterable<Watcher> {
    return this.#byPort.get(port)?.values() ?? [];
  }

  find(port: WatchPort, id: number): Watcher | undefined {
    return this.#byPort.get(port)?.get(id);
  }

  /** Calls `visit` with every watched interval that contains the key. */
  stab(key: Uint8Array, visit: (shape: WatcherGroup) => void): void {
    this.#index.stab(key, visit);
  }

  /** The shape of an interval. It must get a watcher in the same turn. */
  getGroup({ start, end }: KeyInterval): WatcherGroup {
    const name = `${start.length}:${keyText(start)}${keyText(end)}`;
    const known = this.#shapes.get(name);
    if (known !== undefined) return known;
    const shape: WatcherGroup = {
      name,
      start,
      end,
      watchers: new Set(),
      fresh: [],
      freshRevisions: [],
      reading: false,
      untoldReads: 0,
    };
    this.#shapes.set(name, shape);
    this.#boundBytes += start.length + end.length;
    this.#index.add(shape);
    return shape;
  }

  add(watcher: Watcher): void {
    const { port, id, shape } = watcher;
    shape.watchers.add(watcher);
    const ofPort = this.#byPort.get(port) ?? new Map<number, Watcher>();
    this.#byPort.set(port, ofPort.set(id, watcher));
    this.#count++;
  }

  /** Returns false when it was removed before. */
  remove(watcher: Watcher): boolean {
    const { port, id, shape } = watcher;
    if (!shape.watchers.delete(watcher)) return false;
    this.#count--;
    const ofPort = this.#byPort.get(port);
    ofPort?.delete(id);
    if (ofPort?.size === 0) this.#byPort.delete(port);
    if (shape.watchers.size > 0) return true;
    this.#shapes.delete(shape.name);
    this.#boundBytes -= shape.start.length + shape.end.length;
    this.#index.delete(shape);
    return true;
  }
}
