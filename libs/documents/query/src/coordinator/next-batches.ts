import type { Clock } from '@holdfast/io';
import type { SelectPage } from './result-page.ts';

const BATCHES_MAX = 32;
/** The most characters of the rows of one batch. */
const CHARS_MAX = 512 * 1024;
/** A caller that takes longer has done something else meanwhile, whose effect it expects to see. Milliseconds. */
const AGE_MS_MAX = 1000;

/** The rows of the batches that changes have read ahead, until their requests come. A lost batch only has to be read again. */
export class NextBatches {
  readonly #clock: Clock;
  /** The oldest one is the first. */
  readonly #batches = new Map<string, { readonly page: SelectPage; readonly endsAtMs: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** @param name identifies one execution of a statement, the rights of its caller, and the start of the batch */
  put(name: string, page: SelectPage): void {
    if (!isSmall(page)) return;
    this.#batches.set(name, { page, endsAtMs: this.#clock.monotonicMs() + AGE_MS_MAX });
    const [oldest] = this.#batches.keys();
    if (this.#batches.size > BATCHES_MAX) this.#batches.delete(oldest);
  }

  /** Removes the batch, so that a retry reads the latest state. */
  take(name: string): SelectPage | undefined {
    const batch = this.#batches.get(name);
    this.#batches.delete(name);
    return batch !== undefined && this.#clock.monotonicMs() < batch.endsAtMs ? batch.page : undefined;
  }
}

/** Whether a batch like this one can be read ahead. */
export function isSmall({ rows }: SelectPage): boolean {
  return countChars(rows) <= CHARS_MAX;
}

export function countChars(texts: readonly string[]): number {
  return texts.reduce((sum, { length }) => sum + length, 0);
}
