import type { KeyInterval, KeyspaceId } from '@holdfast/io';
import type { ChangeKind } from '@holdfast/wire';
import type { ChangeListener } from '../../range/state/change-listener.ts';

/**
 * Passes on the changes of a range, and catches exceptions of the receiver so that they never reach the state machine.
 */
export class CatchingChangeListener implements ChangeListener {
  readonly #listener: ChangeListener;
  readonly #onException: (thrown: unknown) => void;

  /** @param onException removes the listener */
  constructor(listener: ChangeListener, onException: (thrown: unknown) => void) {
    this.#listener = listener;
    this.#onException = onException;
  }

  changed(kind: ChangeKind, key: Uint8Array, revision: number, stored: Uint8Array | undefined): void {
    try {
      this.#listener.changed(kind, key, revision, stored);
    } catch (error) {
      this.#onException(error);
    }
  }

  closed(keyspace: KeyspaceId): void {
    this.#guard(() => this.#listener.closed(keyspace));
  }

  advanced(revision: number): void {
    this.#guard(() => this.#listener.advanced(revision));
  }

  narrowed(bounds: KeyInterval): void {
    this.#guard(() => this.#listener.narrowed(bounds));
  }

  widened(revision: number): void {
    this.#guard(() => this.#listener.widened(revision));
  }

  replaced(revision: number): void {
    this.#guard(() => this.#listener.replaced(revision));
  }

  #guard(call: () => void): void {
    try {
      call();
    } catch (error) {
      this.#onException(error);
    }
  }
}
