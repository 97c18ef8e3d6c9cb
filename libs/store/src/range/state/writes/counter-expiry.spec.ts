import { EMPTY_BYTES, rangeId, utf8, toDataView } from '@holdfast/io';
import { Tree } from '@holdfast/lsm';
import { SimDisk } from '@holdfast/sim';
import { expect, it } from 'vitest';
import { COMMAND_VERSION_MAX } from '../../../base/format-version.ts';
import { REVISION_EPOCH_MS } from '@holdfast/wire';
import { dataKey } from '../../../base/tree-keys.ts';
import { CommandBuilder } from '../../../log/commands/command-builder.ts';
import { CommandReader } from '../../../log/commands/command-reader.ts';
import { StateMachine } from '../state-machine.ts';
import { readStoredValue, storedValueBytes, writeStoredValue } from '../../../base/stored-value.ts';

const NOW_MS = REVISION_EPOCH_MS + 3_600_000;
const KEY = utf8('window');

it('the first increment of a counter sets its expiry, later ones keep it', async () => {
  const tree = await Tree.open({ disk: new SimDisk({ seed: 1 }), directory: '/tree' });
  const machine = new StateMachine(tree, rangeId(2));
  let index = 0;
  const increment = async (timeMs: number, expiresAtMs: number): Promise<string> => {
    const builder = new CommandBuilder();
    builder.increment(1, KEY, 1, expiresAtMs);
    const revision = ++index * 10;
    const mark = { index, term: 1, revision, commandVersion: COMMAND_VERSION_MAX, timeMs };
    await machine.apply(new CommandReader(builder.finish(revision, timeMs)), mark, undefined);
    const stored = readStoredValue((await tree.get(dataKey(1, KEY)))!.value);
    return `${new TextDecoder().decode(stored.value)} until ${stored.expiresAtMs - NOW_MS}`;
  };
  expect(await increment(NOW_MS, NOW_MS + 100)).toBe('1 until 100');
  expect(await increment(NOW_MS + 50, NOW_MS + 150)).toBe('2 until 100');
  // It has expired: the next one begins anew.
  expect(await increment(NOW_MS + 100, NOW_MS + 200)).toBe('1 until 200');
  await tree.close();
});

it('a value whose moment is no date lives for ever', () => {
  for (const expiresAtMs of [8.64e15 + 1, Number.MAX_SAFE_INTEGER]) {
    const bytes = new Uint8Array(storedValueBytes(0, 1, expiresAtMs));
    writeStoredValue(bytes, 0, EMPTY_BYTES, utf8('x'), expiresAtMs);
    expect(readStoredValue(bytes)).toMatchObject({ expiresAtMs: 0, value: utf8('x') });
    // Beyond 2^53.
    toDataView(bytes).setBigUint64(2, 2n ** 60n, true);
    expect(readStoredValue(bytes).expiresAtMs).toBe(0);
  }
});
