/**
 * Whether a replica has received anything at or below a revision since replicas began to compare everything up to it. Only
 * without such latecomers does their agreement mean that no replica lacks any of it.
 */
export class SettlingWatch {
  #upTo = 0;
  #isDisturbed = false;

  /** A comparison up to this revision begins, or continues. */
  begin(upTo: number): void {
    if (upTo === this.#upTo) return;
    this.#upTo = upTo;
    this.#isDisturbed = false;
  }

  /** A version with this revision has arrived. */
  received(revision: number): void {
    if (revision <= this.#upTo) this.#isDisturbed = true;
  }

  /** False also when another comparison has begun since. */
  isCalm(upTo: number): boolean {
    return upTo === this.#upTo && !this.#isDisturbed;
  }
}
