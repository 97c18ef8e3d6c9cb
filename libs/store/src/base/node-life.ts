/** The state of a node between its start and its end. */
export class NodeLife {
  #state: NodeState = 'opened';
  readonly #onFailure: (error: Error) => void;

  constructor(onFailure: (error: Error) => void) {
    this.#onFailure = onFailure;
  }

  get state(): NodeState {
    return this.#state;
  }

  /** Requests of clients are executed. */
  get isServing(): boolean {
    return this.#state === 'serving';
  }

  /** Stopped or failed: nothing is sent or applied. */
  get isOver(): boolean {
    return this.#state === 'stopped' || this.#state === 'failed';
  }

  enter(state: Exclude<NodeState, 'failed'>): void {
    this.#state = state;
  }

  /** A node that cannot trust its disk or its state stops serving (ADR 0008). No effect if it has already ended. */
  fail(error: Error): void {
    if (this.isOver) return;
    this.#state = 'failed';
    this.#onFailure(error);
  }
}

/** `expelled`: other nodes have rejected this one because it was removed. It serves no clients and only votes. */
export type NodeState = 'opened' | 'serving' | 'draining' | 'expelled' | 'stopped' | 'failed';
