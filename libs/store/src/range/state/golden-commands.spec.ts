import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { EMPTY_BYTES, fromHex, rangeId, toHex } from '@holdfast/io';
import { Tree } from '@holdfast/lsm';
import { SimDisk } from '@holdfast/sim';
import { expect, it } from 'vitest';
import { CommandReader } from '../../log/commands/command-reader.ts';
import { StateMachine } from './state-machine.ts';

/** Commands of version 6, each with what the state machine of that version had in the tree afterwards. */
const RELEASED = JSON.parse(
  readFileSync(join(import.meta.dirname, '../../../testdata/commands-v6.json'), 'utf8'),
) as readonly { readonly command: string; readonly tree: readonly string[] }[];

it('commands of version 6 do to the tree what they did when they were new', async () => {
  const tree = await Tree.open({ disk: new SimDisk({ seed: 1 }), directory: '/tree' });
  const machine = new StateMachine(tree, rangeId(2));
  for (const [i, { command, tree: expected }] of RELEASED.entries()) {
    const reader = new CommandReader(fromHex(command));
    await machine.apply(
      reader,
      {
        index: i + 1,
        term: 1,
        revision: reader.lastRevision,
        commandVersion: reader.version,
        timeMs: reader.timeMs,
      },
      undefined,
    );
    const rows: string[] = [];
    const cursor = tree.iterator({ start: EMPTY_BYTES, end: Uint8Array.of(0xff) });
    while (cursor.next() || (await cursor.load())) {
      rows.push(`${toHex(cursor.key)} ${cursor.revision} ${toHex(cursor.value)}`);
    }
    cursor.close();
    expect(rows, `command ${i}`).toEqual(expected);
  }
  await tree.close();
});
