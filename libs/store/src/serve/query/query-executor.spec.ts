import { EMPTY_BYTES, pureKernels } from '@holdfast/io';
import { Tree } from '@holdfast/lsm';
import { encodeQueryRequest, QueryError, TEXT_STEPS } from '@holdfast/query';
import { Pacer, TURN_STEPS } from '@holdfast/expression';
import { SimDisk } from '@holdfast/sim';
import { expect, it } from 'vitest';
import { QueryExecutor } from './query-executor.ts';

it('long statements that arrive together are parsed in different turns', async () => {
  const tree = await Tree.open({ disk: new SimDisk({ seed: 1 }), directory: 'tree' });
  const steps: string[] = [];
  const pacer = new Pacer(async () => {
    await new Promise((resolve) => setImmediate(resolve));
    steps.push('turn');
  });
  const executor = new QueryExecutor({ tree, kernels: pureKernels } as never, new Map(), pacer);
  const execute = async (nowMs: number): Promise<void> => {
    // The error at its end shows when the statement was parsed, without a range that could run it.
    const text = 'SELECT a FROM b WHERE'.padEnd(TURN_STEPS / TEXT_STEPS);
    const request = encodeQueryRequest({ kind: 'plan', text, parameters: [], nowMs, keys: undefined });
    const reader = {
      value: () => request,
      keyspaceId: () => 2,
      key: () => EMPTY_BYTES,
      endKey: () => EMPTY_BYTES,
    };
    const unused = undefined as never;
    await expect(executor.execute(unused, reader as never, 0, unused, unused)).rejects.toThrow(QueryError);
    steps.push('parsed');
  };
  await Promise.all([1, 2, 3].map(execute));
  expect(steps).toEqual(['parsed', 'turn', 'parsed', 'turn', 'parsed']);
  await tree.close();
});
