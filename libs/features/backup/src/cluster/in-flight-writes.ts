/** Concurrent writes. */
const AT_ONCE = 64;

/** Writes of a restore whose rows are written one by one. */
export class InFlightWrites {
  readonly #writes: Promise<void>[] = [];
  /** The highest revision of a write. */
  revision = 0;

  /** @param written its revision; 0: nothing was written @returns a promise when the caller must wait */
  add(written: Promise<number>): Promise<void> | undefined {
    const write = written.then((revision) => void (this.revision = Math.max(this.revision, revision)));
    // Errors are handled when the row is due.
    write.catch(() => undefined);
    this.#writes.push(write);
    return this.#writes.length >= AT_ONCE ? this.#writes.shift() : undefined;
  }

  async finish(): Promise<void> {
    await Promise.all(this.#writes.splice(0));
  }
}
