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
    this.#guard(() => this.#tap.closed(keyspace));
  }

  advanced(revision: number): void {
    this.#guard(() => this.#tap.advanced(revision));
  }

  narrowed(bounds: KeyInterval): void {
    this.#guard(() => this.#tap.narrowed(bounds));
  }

  widened(revision: number): void {
    this.#guard(() => this.#tap.widened(revision));
  }

  replaced(revision: number): void {
    this.#guard(() => this.#tap.replaced(revision));
  }

  #guard(call: () => void): void {
    try {
      call();
    } catch (error) {
      this.#broke(error);
    }
  }
}
