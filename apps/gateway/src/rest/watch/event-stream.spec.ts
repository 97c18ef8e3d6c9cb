import { setImmediate } from 'node:timers/promises';
import { ChangeKind } from '@holdfast/client';
import { EMPTY_BYTES } from '@holdfast/io';
import { expect, it } from 'vitest';
import { createSlowReply } from '../../../test/slow-reader.ts';
import { EventStream } from './event-stream.ts';

it('takes no changes while its reader is slow, and sends them in order when it reads again', async () => {
  const { reply, output } = createSlowReply();
  const stream = new EventStream(
    reply,
    1000,
    ({ revision }) => `data: ${revision}\n`,
    () => undefined,
  );
  const taken: number[] = [];
  stream.follow({ taken: ({ record }) => void taken.push(record.revision), cancel: () => undefined });
  const row = { kind: ChangeKind.put, key: EMPTY_BYTES, contentType: EMPTY_BYTES, value: EMPTY_BYTES };
  for (const revision of [1, 2, 3]) stream.change({ record: { ...row, revision }, resume: revision });
  expect(taken).toEqual([]);

  let text = '';
  output.on('data', (piece: string) => (text += piece));
  await setImmediate();
  expect(taken).toEqual([1, 2, 3]);
  expect(text.match(/^data: .*/gm)).toEqual(['data: 1', 'data: 2', 'data: 3']);
});
