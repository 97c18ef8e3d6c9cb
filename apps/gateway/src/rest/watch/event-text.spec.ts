import { ChangeKind } from '@holdfast/client';
import { utf8 } from '@holdfast/io';
import { HoldfastError } from '@holdfast/wire';
import { expect, it } from 'vitest';
import {
  changeText,
  compactedText,
  endText,
  HEARTBEAT_TEXT,
  idText,
  progressText,
  RETRY_TEXT,
} from './event-text.ts';

it('ends a block only behind data: some readers take any block for an event', () => {
  const change = `event: delete\ndata: {"key":"a","revision":5}\n${idText(5)}`;
  const stream = [
    RETRY_TEXT,
    HEARTBEAT_TEXT,
    progressText(4),
    HEARTBEAT_TEXT,
    HEARTBEAT_TEXT,
    change,
    compactedText(3),
    endText(new HoldfastError('HF_COMPACTED'), 'request-1'),
  ].join('');
  const blocks = stream.split('\n\n');
  expect(blocks.pop()).toBe('');
  expect(blocks).toHaveLength(4);
  for (const block of blocks) expect(block).toMatch(/^data: \{/m);
});

it('keeps a change on one line for readers that end lines at other characters, too', () => {
  const text = 'one\u2028two\u0085three\u2029four';
  const change = {
    kind: ChangeKind.put,
    revision: 5,
    key: utf8(text),
    contentType: utf8('text/plain'),
    value: utf8(text),
  };
  const [, data] = changeText(change, { keysAsBase64: false, valuesAsBase64: false }).split(
    /[\n\u0085\u2028\u2029]/,
  );
  expect(JSON.parse(data.slice('data: '.length))).toMatchObject({ key: text, text });
});
