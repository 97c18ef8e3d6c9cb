import {
  type CoordinatedSteps,
  type Delivery,
  type Fence,
  listQueueSteps,
  type MessageStep,
  type Named,
  type NewMessage,
  type Operation,
} from '@holdfast/transport';

/** A copy of what identifies a grant, without the other members of a `Lock`. */
export function toFence({ keyspace, name, isElection, token }: Fence): Fence {
  return { keyspace, name, isElection, token };
}

/** The fences and messages of a transaction so far. */
export class CoordinatedParts {
  readonly fences: Fence[] = [];
  readonly enqueue: (Named & NewMessage)[] = [];
  readonly cancel: MessageStep[] = [];
  readonly reschedule: (MessageStep & { readonly delayMs: number })[] = [];
  readonly #acknowledged = new Map<Delivery, Delivery>();
  readonly #afterCommit: (() => void)[] = [];

  /** For a transaction that has no other parts, a target of its operation. */
  get target(): Pick<Operation, 'keyspace' | 'key'> | undefined {
    const first: Named | undefined = this.fences.at(0) ?? listQueueSteps(this.steps).at(0);
    return first && { keyspace: first.keyspace, key: Uint8Array.of(0) };
  }

  get steps(): CoordinatedSteps {
    const { fences, enqueue, cancel, reschedule } = this;
    return {
      ...(fences.length > 0 && { fences }),
      ...(enqueue.length > 0 && { enqueue }),
      ...(this.#acknowledged.size > 0 && { acknowledge: [...this.#acknowledged.values()] }),
      ...(cancel.length > 0 && { cancel }),
      ...(reschedule.length > 0 && { reschedule }),
    };
  }

  acknowledge(delivery: Delivery, onCommit?: (delivery: Delivery) => void): void {
    this.#afterCommit.push(() => onCommit?.(delivery));
    const { keyspace, name, receipt } = delivery;
    this.#acknowledged.set(delivery, { keyspace, name, receipt });
  }

  committed(): void {
    for (const call of this.#afterCommit) call();
  }
}
