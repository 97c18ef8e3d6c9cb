/**
 * A value with a single sequential writer. A read returns the last acknowledged write, or a write without a response,
 * which can take effect at any later time. Undefined stands for no value.
 */
export class Register {
  #acknowledged: unknown;
  readonly #unknown = new Set<unknown>();

  write(value: unknown, isAcknowledged: boolean): void {
    if (isAcknowledged) this.#acknowledged = value;
    else this.#unknown.add(value);
  }

  allows(value: unknown): boolean {
    return value === this.#acknowledged || this.#unknown.has(value);
  }
}
