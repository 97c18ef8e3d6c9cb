import type { Kernels } from '@holdfast/io';
import { encodeWatchEvents, WATCHES_PER_FRAME_MAX } from '@holdfast/wire';
import type { Watcher, WatchPort } from './watcher.ts';

/** The progress marks of one tick. Idle ranges advance to the same revision, so one frame serves all their watches on a connection. */
export class ProgressMarks {
  /** The ids of watches, by connection and position. */
  readonly #ids = new Map<WatchPort, Map<number, number[]>>();

  add({ port, position, id }: Watcher): void {
    const byPosition = this.#ids.get(port) ?? new Map<number, number[]>();
    this.#ids.set(port, byPosition);
    const ids = byPosition.get(position) ?? [];
    byPosition.set(position, ids);
    ids.push(id);
  }

  /** Call this before any of the watchers gets another frame. */
  send(kernels: Kernels): void {
    for (const [port, byPosition] of this.#ids) {
      for (const [position, ids] of byPosition) {
        while (ids.length > 0 && port.open)
          port.reply(
            encodeWatchEvents(kernels, port.version, ids.splice(0, WATCHES_PER_FRAME_MAX), [], position),
          );
      }
    }
    this.#ids.clear();
  }
}
