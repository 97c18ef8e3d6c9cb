/**
 * Yields the result of `work` for each item, in order. Up to `count` items are processed at the same time, while the
 * caller uses earlier results.
 */
export async function* ahead<In, Out>(
  items: AsyncIterable<In>,
  count: number,
  work: (item: In) => Promise<Out>,
): AsyncGenerator<Out> {
  const underWay: Promise<Out>[] = [];
  try {
    for await (const item of items) {
      const made = work(item);
      // Errors are handled when the result is due.
      made.catch(() => undefined);
      underWay.push(made);
      if (underWay.length < count) continue;
      yield await (underWay.shift() as Promise<Out>);
    }
    while (underWay.length > 0) yield await (underWay.shift() as Promise<Out>);
  } finally {
    await Promise.allSettled(underWay);
  }
}

/** Runs `work` for all items, `count` at a time. After the first error, it waits for the running work and rejects. */
export async function each<T>(
  items: readonly T[],
  count: number,
  work: (item: T) => Promise<void>,
): Promise<void> {
  let next = 0;
  let hasFailed = false;
  const lane = async (): Promise<void> => {
    while (next < items.length && !hasFailed) {
      try {
        await work(items[next++]);
      } catch (error) {
        hasFailed = true;
        throw error;
      }
    }
  };
  const lanes = Array.from({ length: Math.min(count, items.length) }, lane);
  const ended = await Promise.allSettled(lanes);
  const failure = ended.find(({ status }) => status === 'rejected') as PromiseRejectedResult | undefined;
  if (failure !== undefined) throw failure.reason;
}
