/// <reference lib="esnext.disposable" preserve="true" />

import type { Revision } from '@holdfast/io';

/** Provides the rows of a {@link RowIterator}, page by page. */
export interface RowSource<T> {
  /** The revision that all pages show, once it is known. */
  readonly revision?: Revision | undefined;
  /** The next row of the current page; undefined at its end. May throw. */
  take(): T | undefined;
  /** Loads the next page; false if there is none. */
  load(): Promise<boolean>;
}

/**
 * Equivalent to an asynchronous generator of rows, but faster: a row of the current page costs one settled promise.
 * Concurrent calls are served in order.
 */
export class RowIterator<T> implements AsyncGenerator<T, void, undefined> {
  readonly #source: RowSource<T>;
  /** Resolves when all earlier calls have their rows. */
  #busy: Promise<unknown> | undefined;
  #over = false;

  constructor(source: RowSource<T>) {
    this.#source = source;
  }

  get revision(): Revision | undefined {
    return this.#source.revision;
  }

  next(): Promise<IteratorResult<T, void>> {
    if (this.#busy === undefined) {
      const row = this.#taken();
      if (row instanceof Promise) return row;
      if (row !== undefined) return Promise.resolve({ done: false, value: row });
      if (this.#over) return Promise.resolve(DONE);
    }
    const result = this.#busy === undefined ? this.#advance() : this.#busy.then(() => this.#advance());
    const settled = result.then(nothing, nothing).then(() => {
      if (this.#busy === settled) this.#busy = undefined;
    });
    this.#busy = settled;
    return result;
  }

  return(): Promise<IteratorResult<T, void>> {
    this.#over = true;
    return Promise.resolve(DONE);
  }

  throw(error: unknown): Promise<IteratorResult<T, void>> {
    this.#over = true;
    return Promise.reject(error);
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.return();
  }

  /** A row; undefined at the end of the page; a rejected promise when the row cannot be read. */
  #taken(): T | undefined | Promise<never> {
    if (this.#over) return undefined;
    try {
      return this.#source.take();
    } catch (error) {
      this.#over = true;
      return Promise.reject(error);
    }
  }

  async #advance(): Promise<IteratorResult<T, void>> {
    try {
      while (!this.#over) {
        const row = this.#source.take();
        if (row !== undefined) return { done: false, value: row };
        if (!(await this.#source.load())) this.#over = true;
      }
      return DONE;
    } catch (error) {
      this.#over = true;
      throw error;
    }
  }
}

const DONE = { done: true, value: undefined } as const;
const nothing = (): void => undefined;
