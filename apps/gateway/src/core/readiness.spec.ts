import { HoldfastError } from '@holdfast/wire';
import { expect, it } from 'vitest';
import { Readiness } from './readiness.ts';
import type { StoreClient } from './store-client.ts';

it('survives the change of a leader, but not the loss of the quorum', async () => {
  let nowMs = 0;
  let hasQuorum = false;
  const execute = (): Promise<unknown> =>
    hasQuorum ? Promise.resolve({}) : Promise.reject(new HoldfastError('HF_NO_QUORUM'));
  const readiness = new Readiness({ execute } as unknown as StoreClient, () => nowMs);
  const isReady = async (afterMs: number): Promise<boolean> => {
    nowMs += afterMs;
    return (await readiness.verdict()).ready;
  };
  expect(await isReady(0)).toBe(false);
  hasQuorum = true;
  expect(await isReady(1000)).toBe(true);
  hasQuorum = false;
  expect(await isReady(2000)).toBe(true);
  expect(await isReady(4000)).toBe(false);
  hasQuorum = true;
  expect(await isReady(1000)).toBe(true);
  readiness.drain();
  expect(await isReady(0)).toBe(false);
});

it('says what to check when no node is connected', async () => {
  const execute = (): Promise<unknown> => Promise.reject(new HoldfastError('HF_CONNECTION_LOST'));
  const reasonWith = async (connected: readonly string[]): Promise<string | undefined> => {
    const client = { execute, topology: { connected, leaderless: [] } } as unknown as StoreClient;
    return (await new Readiness(client).verdict()).reason;
  };
  expect(await reasonWith([])).toMatch(
    /^no data node is connected: check HOLDFAST_SEEDS .*HF_CONNECTION_LOST/,
  );
  expect(await reasonWith(['a:1'])).toMatch(/^HF_CONNECTION_LOST/);
});
