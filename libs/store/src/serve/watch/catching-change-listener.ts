import type { KeyInterval, KeyspaceId } from '@holdfast/io';
import type { ChangeKind } from '@holdfast/wire';
import type { ChangeListener } from '../../range/state/change-listener.ts';

/**
 * Passes on the changes of a range, and catches exceptions of the receiver so that they never reach the state machine.
 */
export class CatchingChangeListener implements ChangeListener {
  readonly #tap: ChangeListener;
  readonly #broke: (thrown: unknown) => void;

  /** @param broke removes the tap */
  constructor(tap: ChangeListener, broke: (thrown: unknown) => void) {
    this.#tap = tap;
    this.#broke = broke;
  }

  changed(kind: ChangeKind, key: Uint8Array, revision: number, stored: Uint8Array | undefined): void {
    try {
      this.#tap.changed(kind, key, revision, stored);
    } catch (error) {
      this.#broke(error);
    }
  }

  closed(keyspace: KeyspaceId): void {
    try {
      this.#tap.closed(keyspace);
    } catch (error) {
      this.#broke(error);
    }
  }

  advanced(revision: number): void {
    try {
      this.#tap.advanced(revision);
    } catch (error) {
      this.#broke(error);
    }
  }

  narrowed(bounds: KeyInterval): void {
    try {
      this.#tap.narrowed(bounds);
    } catch (error) {
      this.#broke(error);
    }
  }

  widened(revision: number): void {
    try {
      this.#tap.widened(revision);
    } catch (error) {
      this.#broke(error);
    }
  }

  replaced(revision: number): void {
    try {
      this.#tap.replaced(revision);
    } catch (error) {
      this.#broke(error);
    }
  }
}
