import type { AbortSignalLike } from '@holdfast/client';
import type { DirectClient } from '@holdfast/client/direct';
import { backoffCeilingMs, type Clock, copyBytes, type NodeId, sleep } from '@holdfast/io';
import type { Operation, OpResult } from '@holdfast/client';
import { HoldfastError } from '@holdfast/wire';

/** Timeout of one attempt, in milliseconds. */
const TRY_MS = 30_000;
/** How long a task tolerates a cluster that is overloaded or has no leader, in milliseconds. */
export const RETRY_TIMEOUT_MS = 120_000;
const PAUSE_MS = { base: 50, cap: 2000 };

interface RetryContext {
  readonly client: DirectClient;
  readonly clock: Clock;
}

/**
 * Runs one operation of a long task and repeats it after temporary errors. Only for idempotent operations.
 *
 * @param nodes for a read: the only ones that may run it. The first one does; after an error it becomes the last. Empty: any node
 * @throws HoldfastError the last failure; `HF_CANCELLED` when `signal` is aborted
 */
export function execute(
  { client, clock }: RetryContext,
  operation: Operation,
  signal: AbortSignalLike | undefined,
  nodes: NodeId[] = [],
): Promise<OpResult> {
  return retrying({ clock }, signal, async ({ deadlineMs }) => {
    try {
      const placed = nodes.length === 0 ? operation : ({ node: nodes[0], ...operation } as Operation);
      return await client.execute({ deadlineMs, ...placed }, signal);
    } catch (error) {
      if (isGone(client, operation.range)) {
        throw new HoldfastError('HF_COMPACTED', {
          detail: `range ${operation.range} was merged with another`,
        });
      }
      nodes.push(...nodes.splice(0, 1));
      throw error;
    }
  });
}

/** As {@link execute}, for any idempotent call of the client. */
export async function retrying<R>(
  { clock }: Pick<RetryContext, 'clock'>,
  signal: AbortSignalLike | undefined,
  call: (options: {
    readonly deadlineMs: number;
    readonly signal: AbortSignalLike | undefined;
  }) => Promise<R>,
): Promise<R> {
  const sinceMs = clock.monotonicMs();
  for (let attempt = 0; ; attempt++) {
    throwIfAborted(signal);
    try {
      return await call({ deadlineMs: TRY_MS, signal });
    } catch (error) {
      const isOver = clock.monotonicMs() - sinceMs > RETRY_TIMEOUT_MS;
      // HF_CONFLICT: a range that is being restored, which takes longer.
      const isHopeless =
        !(error instanceof HoldfastError) || !error.retryable || error.code === 'HF_CONFLICT';
      if (isHopeless || isOver) throw error;
      await sleep(clock, Math.max(backoffCeilingMs(PAUSE_MS, attempt), error.retryAfterMs ?? 0));
    }
  }
}

/** Whether the range was merged into another one. */
export function isGone({ topology }: DirectClient, range: Operation['range']): boolean {
  return range !== undefined && topology?.leaders.every((known) => known.range !== range) === true;
}

export function isCompacted(error: unknown): boolean {
  return error instanceof HoldfastError && error.code === 'HF_COMPACTED';
}

export function throwIfAborted(signal: AbortSignalLike | undefined): void {
  if (signal?.aborted === true) throw new HoldfastError('HF_CANCELLED', { cause: signal.reason });
}

/** Copies bytes out of a received frame, which is much larger. */
export function kept(bytes: Uint8Array | undefined): Uint8Array | undefined {
  return bytes === undefined ? undefined : copyBytes(bytes);
}
